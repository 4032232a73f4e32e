-- worker_warnings returns the first queues whose deletion of completed jobs needs attention. A p_queue of 0 selects all queues.
--   guessed  a job queue has no worker_groups, and more than one group could be its workers. A name in retention_groups could
--            always be another group than the workers, unless Kafka consumers use it
--   late     it keeps jobs for late_workers, in one of its first 1,000 partitions
--
-- Locks: none. It reads the table queues once. Indexes: log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION worker_warnings(p_queue bigint) RETURNS TABLE (queue text, reason text, groups text[])
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_default_group CONSTANT text := chr(1);
BEGIN
    RETURN QUERY
    SELECT q.name, w.reason, ARRAY(SELECT replace(n, c_default_group, '') FROM unnest(w.names) n ORDER BY n)
      FROM queues q
     CROSS JOIN LATERAL (
            SELECT 'guessed' AS reason, array_agg(DISTINCT c.name) AS names
              FROM (SELECT b.group_name, false FROM subscriptions b WHERE b.queue_id = q.id AND b.protocol = 'http'
                     UNION ALL
                    SELECT n, true FROM unnest(q.retention_groups) n
                     WHERE CASE WHEN q.fixed THEN group_protocol(q.id, n) <> 'kafka'
                                ELSE n NOT IN (SELECT k.group_name FROM kafka_groups(q.id) k) END) c(name, listed)
             WHERE q.worker_groups = '{}' AND is_job_queue(q)
            HAVING count(*) > 1 OR bool_or(c.listed)
             UNION ALL
            (SELECT 'late', l.names FROM log_partitions p
              CROSS JOIN LATERAL (SELECT ARRAY(SELECT late_workers(p.id)) AS names OFFSET 0) l
              WHERE p.queue_id = q.id AND p.number < 1000 AND l.names <> '{}'
                AND EXISTS (SELECT FROM subscriptions b  -- most queues have no group that could be late, which saves the scan
                             WHERE b.queue_id = q.id AND (b.created_at > '-infinity' OR (SELECT true FROM group_skips k WHERE k.group_name = b.group_name LIMIT 1)))
              ORDER BY p.number LIMIT 1)) w
     WHERE q.id BETWEEN p_queue AND COALESCE(NULLIF(p_queue, 0), 9223372036854775807) AND q.deleted_at IS NULL
       AND (q.delete_completed OR q.retention_groups <> '{}') AND q.cleanup_delete AND NOT q.retention_disabled AND NOT q.mirrored
     ORDER BY q.id LIMIT 100;
END
$$;
