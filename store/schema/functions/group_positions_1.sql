-- group_positions_1 returns a row for each HTTP or share group of a partition's queue. A group without
-- state in the partition is placed where it would start.
--   next_offset  the first offset that the group has not completed or, with record locks, never acquired
--   acked        the offsets that an ordered group has completed beyond next_offset
--   lowest       the group has finished all offsets below it
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION group_positions_1(p_partition bigint) RETURNS TABLE (group_name text, next_offset bigint, acked bigint[], lowest bigint)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    SELECT b.group_name, n.next, COALESCE(c.acked, '{}'), LEAST(n.next, s.start_offset, s.retry_from)
      FROM (SELECT x.queue_id FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.group_name, x.created_at FROM subscriptions x WHERE x.queue_id = p.queue_id OFFSET 0) b
      LEFT JOIN LATERAL (SELECT x.next_offset, x.acked FROM cursors x
                          WHERE x.partition_id = p_partition AND x.group_name = b.group_name LIMIT 1) c ON true
      LEFT JOIN LATERAL (SELECT x.next_offset, x.start_offset, x.retry_from FROM share_progress x
                          WHERE x.partition_id = p_partition AND x.group_name = b.group_name ORDER BY x.version DESC LIMIT 1) s ON true
     CROSS JOIN LATERAL (SELECT COALESCE(s.next_offset, c.next_offset,
                                         CASE WHEN b.created_at > '-infinity' THEN first_after_2(p_partition, b.created_at) END, 0) AS next OFFSET 0) n;
END
$$;
