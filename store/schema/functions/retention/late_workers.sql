-- late_workers returns the workers that started after a partition's oldest job, if the queue keeps that job for them. A group's
-- position is beyond the jobs before its start, but it has not run them. Each group in worker_groups must run a job. Of
-- guessed workers one is enough, because the others may have been added for new jobs only. See awaited_workers.
-- If delete_completed is set on a queue that expects no workers, all the partition's groups stand in for them.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION late_workers(p_partition bigint) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    SELECT unnest(w.late)
      FROM (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.worker_groups <> '{}' AS named, x.delete_completed AND NOT is_job_queue(x) AS any_group FROM queues x
                          WHERE x.id = p.queue_id LIMIT 1) q
     CROSS JOIN LATERAL (SELECT GREATEST(x.base_offset, p.start_offset) AS oldest FROM log_segments x
                          WHERE x.partition_id = p_partition AND x.end_offset >= p.start_offset ORDER BY x.end_offset LIMIT 1) f
     CROSS JOIN LATERAL (SELECT array_agg(a.name) FILTER (WHERE s.start_offset > f.oldest) AS late, count(*) AS workers
                           FROM (SELECT awaited_workers(p.queue_id)
                                  UNION SELECT b.group_name FROM subscriptions b WHERE q.any_group AND b.queue_id = p.queue_id
                                  UNION SELECT c.group_name FROM cursors c WHERE q.any_group AND c.partition_id = p_partition) a(name),
                                group_start(p.queue_id, p_partition, a.name) s) w
     WHERE cardinality(w.late) = w.workers OR q.named;
END
$$;
