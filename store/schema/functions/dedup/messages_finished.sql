-- messages_finished reports for each of a partition's offsets whether its message has released its id under
-- dedup_until_completed: all groups of group_positions have finished it. Without such a group, it must have been deleted.
--
-- job_unfinished has the rule. A call of it costs many times as much as storing a message, so the offsets that can be
-- many are decided here: those that a group has finished, has not reached, or has put aside. A job with a receipt has released
-- its id at that commit, although its ack is yet to come.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION messages_finished(p_partition bigint, p_offsets bigint[], p_log_start bigint) RETURNS boolean[]
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_finished boolean[];  -- by the groups so far
    v_receipts boolean;
    g          record;
BEGIN
    FOR g IN SELECT * FROM group_positions(p_partition) LOOP
        v_receipts := (SELECT r.record_offset >= g.lowest FROM job_receipts r WHERE r.partition_id = p_partition AND r.group_name = g.group_name
                        ORDER BY r.record_offset DESC LIMIT 1) IS TRUE;
        v_finished := ARRAY(
            SELECT CASE WHEN NOT u.finished THEN false
                        WHEN u.off < g.lowest THEN true
                        WHEN v_receipts AND (SELECT true FROM job_receipt(p_partition, g.group_name, u.off)) THEN true
                        WHEN u.off >= GREATEST(g.next_offset, p_log_start) THEN u.off IN (SELECT unnest(g.acked)) AND NOT is_replayed(p_partition, g.group_name, u.off)
                        WHEN u.off >= p_log_start AND (SELECT true FROM share_retries r
                                                        WHERE r.partition_id = p_partition AND r.group_name = g.group_name AND r.record_offset = u.off) THEN false
                        ELSE NOT job_unfinished(p_partition, g.group_name, u.off) END
              FROM (SELECT unnest(p_offsets) AS off, unnest(v_finished) AS finished) u);
    END LOOP;
    IF FOUND THEN
        RETURN v_finished;
    END IF;
    RETURN ARRAY(SELECT unnest(p_offsets) < p_log_start);
END
$$;
