-- removal_record records which jobs each group loses when a partition's log start rises to p_start. Call it before the rise.
-- p_outcome is expired or purged. With p_counted, the jobs that workers and retention_groups lose are added to expired_jobs.
-- That includes the jobs before the start of late_workers, and those of a queue with options for jobs that no worker has read yet.
--
-- Locks: the caller holds the partition, and for p_counted the retention lock. Then rows of expired_jobs, for which it never waits.
-- Indexes: the primary keys.
CREATE FUNCTION removal_record(p_partition bigint, p_start bigint, p_outcome text, p_counted boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    p record;
BEGIN
    SELECT x.queue_id, x.start_offset, x.txns_start, q.worker_groups, q.workers || q.retention_groups || ARRAY(
               SELECT chr(1) WHERE q.workers = '{}' AND (q.unordered OR q.limited)
                  AND NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = x.queue_id AND b.protocol = 'http')) AS awaited,
           ARRAY(SELECT late_workers(p_partition) WHERE p_counted AND (q.delete_completed OR q.retention_groups <> '{}')) AS late INTO p
      FROM log_partitions x
     CROSS JOIN LATERAL (SELECT y.worker_groups, y.retention_groups, y.delete_completed, y.unordered, queue_workers(y) AS workers,
                                y.max_deliveries > 0 AND NOT y.default_deliveries AS limited
                           FROM queues y WHERE y.id = x.queue_id LIMIT 1) q
     WHERE x.id = p_partition;
    WITH lost AS MATERIALIZED (
        SELECT g.name, bool_or(g.works) AS works, unfinished_offsets(p_partition, g.name, max(g.since), p.start_offset, p_start) AS offsets,
               CASE WHEN p_start > p.txns_start OR g.name = ANY (p.late)
                    THEN skipped_offsets(p_partition, g.name) * int8multirange(int8range(NULL, p_start)) END AS skipped
          FROM (SELECT b.group_name, b.created_at, b.protocol = 'http' AND p.worker_groups = '{}' FROM subscriptions b WHERE b.queue_id = p.queue_id
                 UNION ALL
                SELECT c.group_name, NULL, false FROM cursors c WHERE c.partition_id = p_partition AND p_start > p.txns_start
                 UNION ALL
                SELECT unnest(p.awaited), NULL, true WHERE p_counted) g(name, since, works)
         GROUP BY g.name
    ), recorded AS (
        INSERT INTO log_removals (partition_id, next_offset, first_offset, outcome, groups, unfinished, skipped)
        SELECT p_partition, p_start, p.start_offset, p_outcome, COALESCE(array_agg(l.name), '{}'), COALESCE(array_agg(l.offsets), '{}'), array_agg(l.skipped)
          FROM lost l
        HAVING p_start > p.txns_start  -- else the ids are gone, and nobody can ask for the jobs
    )
    INSERT INTO expired_jobs AS e (minute, queue_id, group_name, jobs)
    SELECT date_trunc('minute', clock_timestamp()), p.queue_id, l.name, sum(upper(r) - lower(r))
      FROM lost l, unnest(CASE WHEN l.name = ANY (p.late) THEN l.offsets + l.skipped ELSE l.offsets END) r
     WHERE p_counted AND l.works GROUP BY l.name
        ON CONFLICT (minute, queue_id, group_name) DO UPDATE SET jobs = e.jobs + EXCLUDED.jobs;
    IF FOUND THEN
        DELETE FROM expired_jobs e WHERE e.ctid = ANY (ARRAY(
            SELECT x.ctid FROM expired_jobs x WHERE x.minute < now() - interval '1 hour' ORDER BY x.minute LIMIT 1000 FOR UPDATE SKIP LOCKED));
    END IF;
END
$$;
