-- group_position returns one row with a group's progress in a partition. A group without state there is
-- placed where it would start. p_since is the start of its subscription, or null.
--   next_offset  the first offset that the group has not completed or, with record locks, never acquired
--   acked        the offsets beyond next_offset that it has completed, or that were canceled
--   lowest       the group has finished all offsets below it
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement. A subquery as an argument
-- would prevent that.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION group_position(p_partition bigint, p_group text, p_since timestamptz) RETURNS TABLE (next_offset bigint, acked bigint[], lowest bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT n.next, COALESCE(c.acked, s.skipped, '{}'), LEAST(n.next, s.start_offset, s.retry_from, c.replay_from)
      FROM (SELECT) one
      LEFT JOIN LATERAL (SELECT x.next_offset, x.acked, x.replay_from FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group LIMIT 1) c ON true
      LEFT JOIN LATERAL (SELECT x.next_offset, x.start_offset, x.retry_from, CASE WHEN x.skipped_for = x.reset_id THEN x.skipped END AS skipped
                           FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1) s ON true
     CROSS JOIN LATERAL (SELECT COALESCE(s.next_offset, c.next_offset,
                                         CASE WHEN p_since > '-infinity' THEN first_after(p_partition, p_since) END, 0) AS next OFFSET 0) n
$$;
