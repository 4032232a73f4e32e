-- group_positions returns group_position for each HTTP or share group of a partition's queue. See group_protocol.
-- It adds the other groups in worker_groups, which have yet to start or are Kafka consumer groups.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION group_positions(p_partition bigint) RETURNS TABLE (group_name text, next_offset bigint, acked bigint[], lowest bigint)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    SELECT b.group_name, g.next_offset, g.acked, g.lowest
      FROM (SELECT x.queue_id FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.group_name, x.created_at FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.protocol <> 'kafka'
                          UNION ALL
                         SELECT w.name, s.created_at FROM unnest((SELECT q.worker_groups FROM queues q WHERE q.id = p.queue_id)) w(name)
                           LEFT JOIN LATERAL (SELECT y.created_at, y.protocol FROM subscriptions y
                                               WHERE y.queue_id = p.queue_id AND y.group_name = w.name LIMIT 1) s ON true
                          WHERE s.protocol IS NULL OR s.protocol = 'kafka' OFFSET 0) b
     CROSS JOIN LATERAL group_position(p_partition, b.group_name, b.created_at) g;
END
$$;
