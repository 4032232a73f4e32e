-- message_finished_1 reports whether a message has released its id under dedup_until_completed. That
-- is so if it was deleted, or if the queue has HTTP or share groups and all have finished it. A dead
-- letter is finished, also while it is still a rejected record.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION message_finished_1(p_partition bigint, p_offset bigint, p_log_start bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN p_offset < p_log_start OR COALESCE((
        SELECT bool_and(CASE
                   WHEN p_offset < g.lowest THEN true
                   WHEN p_offset >= g.next_offset THEN p_offset = ANY (g.acked)
                   ELSE COALESCE((SELECT r.first_offset > p_offset OR r.state = 'rejected' FROM share_ranges r
                                   WHERE r.partition_id = p_partition AND r.group_name = g.group_name COLLATE "C" AND r.last_offset >= p_offset
                                   ORDER BY r.last_offset LIMIT 1), true)
                        AND (SELECT true FROM share_retries r
                              WHERE r.partition_id = p_partition AND r.group_name = g.group_name COLLATE "C" AND r.record_offset = p_offset) IS NULL
               END)
          FROM group_positions_1(p_partition) g), false);
END
$$;
