-- lease_release undoes an ordered lease whose messages were not sent, except in the partitions
-- p_keep. The delivery stops counting even if the lease has expired and the messages were claimed
-- again. A claim with this lease id that arrives later gets nothing. It returns the released cursors, and is idempotent.
--
-- Locks: the lease's advisory lock, to wait for a claim in flight; cursors in ascending
-- partition; then the lease's row. Indexes: leases_pkey, cursors_pkey, cursor_replays_leased.
CREATE FUNCTION lease_release(p_lease uuid, p_keep bigint[]) RETURNS TABLE (group_name text, partition_id bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_lease leases;
    v_part  bigint;
    v_end   bigint;
    v_held  boolean;
    v_counted boolean;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_lease::text, 0));
    SELECT l.* INTO v_lease FROM leases l WHERE l.id = p_lease;
    IF NOT FOUND THEN
        INSERT INTO leases (id, group_name, partitions, lease_ms, until) VALUES (p_lease, '', '{}', 0, clock_timestamp());
        RETURN;
    END IF;
    FOR i IN 1 .. cardinality(v_lease.partitions) LOOP
        v_part := v_lease.partitions[i];
        CONTINUE WHEN v_part = ANY (p_keep);
        v_end := v_lease.counted_to[i];
        v_counted := v_end IS NOT NULL;
        v_lease.counted_to[i] := NULL;
        SELECT c.lease_id IS NOT DISTINCT FROM p_lease, CASE WHEN delivery_count(c, v_end) > 0 THEN v_end END INTO v_held, v_end FROM cursors c
         WHERE c.partition_id = v_part AND c.group_name = v_lease.group_name FOR NO KEY UPDATE;
        UPDATE cursor_replays r SET lease_id = NULL, last_delivery = false, deliveries = r.deliveries - v_counted::integer
         WHERE r.lease_id = p_lease AND r.partition_id + 0 = v_part;  -- not by the primary key
        UPDATE cursors c
           SET lease_id = CASE WHEN NOT v_held THEN c.lease_id END, lease_end = CASE WHEN NOT v_held THEN c.lease_end END,
               lease_until = CASE WHEN NOT v_held THEN c.lease_until END, isolated_offset = CASE WHEN NOT v_held OR c.lease_end < 0 THEN c.isolated_offset END,
               (delivered_to, delivered_times) = (  -- without the entry of this lease, if it was the only one to end there
                   SELECT COALESCE(array_agg(d.upto ORDER BY d.upto), '{}'), COALESCE(array_agg(d.times - (d.upto IS NOT DISTINCT FROM v_end)::integer ORDER BY d.upto), '{}')
                     FROM unnest(c.delivered_to, c.delivered_times) d(upto, times) WHERE NOT v_held OR (d.upto, d.times) IS DISTINCT FROM (v_end, 1))
         WHERE c.partition_id = v_part AND c.group_name = v_lease.group_name;
        IF v_held THEN
            group_name := v_lease.group_name;
            partition_id := v_part;
            RETURN NEXT;
        END IF;
    END LOOP;
    UPDATE leases l SET counted_to = v_lease.counted_to WHERE l.id = p_lease;
END
$$;
