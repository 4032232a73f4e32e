-- worker_warnings returns the first queues that keep jobs for workers that do not run them. A p_queue of 0 selects all queues.
--   unnamed  the queue waits for the default group, but only these named groups read it, or are all that retention_groups lists.
--            With delete_completed, that option lists readers other than the workers, so groups leaves them out
--   late     it keeps jobs for these late_workers
-- It looks for cursors and late workers in a queue's first 1,000 partitions.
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
            SELECT 'unnamed' AS reason, array_agg(r.name) FILTER (WHERE NOT q.delete_completed OR r.name <> ALL (q.retention_groups)) AS names
              FROM (SELECT b.group_name FROM subscriptions b WHERE b.queue_id = q.id AND b.protocol <> 'none'
                     UNION
                    SELECT c.group_name FROM log_partitions p
                     CROSS JOIN LATERAL (SELECT x.group_name FROM cursors x WHERE x.partition_id = p.id AND x.kafka OFFSET 0) c
                     WHERE p.queue_id = q.id AND p.number < 1000
                     UNION
                    SELECT unnest(q.retention_groups) WHERE NOT q.delete_completed) r(name)
             WHERE q.worker_groups = '{}' AND c_default_group <> ALL (q.retention_groups)
               AND NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = q.id AND b.group_name = c_default_group)
            HAVING count(*) > 0
             UNION ALL
            (SELECT 'late', l.names FROM log_partitions p
              CROSS JOIN LATERAL (SELECT ARRAY(SELECT late_workers(p.id)) AS names OFFSET 0) l
              WHERE p.queue_id = q.id AND p.number < 1000 AND l.names <> '{}'
                AND EXISTS (SELECT FROM unnest(queue_workers(q)) n  -- most queues have no worker that could be late, which saves the scan
                             WHERE (SELECT b.created_at > '-infinity' FROM subscriptions b WHERE b.queue_id = q.id AND b.group_name = n)
                                OR (SELECT true FROM group_skips k WHERE k.group_name = n LIMIT 1))
              ORDER BY p.number LIMIT 1)) w
     WHERE q.id BETWEEN p_queue AND COALESCE(NULLIF(p_queue, 0), 9223372036854775807) AND q.deleted_at IS NULL
       AND deletes_completed(q) AND deletes_messages(q)
     ORDER BY q.id LIMIT 100;
END
$$;
