-- late_workers returns the workers that started after a partition's oldest job. Such a group's position is beyond that job,
-- but it has not run it.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION late_workers(p_partition bigint) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    SELECT w.name
      FROM (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
     CROSS JOIN LATERAL (SELECT GREATEST(x.base_offset, p.start_offset) AS oldest FROM log_segments x
                          WHERE x.partition_id = p_partition AND x.end_offset >= p.start_offset ORDER BY x.end_offset LIMIT 1) f
     CROSS JOIN LATERAL unnest((SELECT queue_workers(q) FROM queues q WHERE q.id = p.queue_id)) w(name)
     CROSS JOIN LATERAL group_start(p.queue_id, p_partition, w.name) s
     WHERE s.start_offset > f.oldest;
END
$$;
