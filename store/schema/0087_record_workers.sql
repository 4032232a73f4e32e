-- The workers of a queue without worker_groups are now the default group. Release 0.7.0 took them from the groups that
-- read the queue. This stores those in worker_groups, so that the queue goes on deleting.
--
-- A 0.7.0 broker waits for no other reader of a queue with worker_groups. So the other groups for which the queue has
-- waited are added to retention_groups. A queue that would need more than 100 names in either option is left alone.
DO $$
DECLARE
    v_chosen  jsonb;
    v_version bigint;
BEGIN
    WITH consumed AS MATERIALIZED (
        SELECT q.id, q.delete_completed, q.retention_groups, q.unordered OR q.max_deliveries > 0 AS job_queue FROM queues q
         WHERE q.deleted_at IS NULL AND q.worker_groups = '{}' AND (q.delete_completed OR q.retention_groups <> '{}')
    ), readers AS (
        SELECT q.*, g.name, g.name = ANY (q.retention_groups) AS listed, b.protocol, b.created_at AS since,
               bool_or(b.protocol = 'http' AND g.name = ANY (q.retention_groups)) OVER (PARTITION BY q.id) AS lists_http
          FROM consumed q
         CROSS JOIN LATERAL (SELECT x.group_name FROM subscriptions x WHERE x.queue_id = q.id
                              UNION
                             SELECT c.group_name FROM log_partitions p
                              CROSS JOIN LATERAL (SELECT x.group_name FROM cursors x WHERE x.partition_id = p.id OFFSET 0) c
                              WHERE q.delete_completed AND p.queue_id = q.id
                              UNION
                             SELECT unnest(q.retention_groups)) g(name)
          LEFT JOIN LATERAL (SELECT x.protocol, x.created_at FROM subscriptions x WHERE x.queue_id = q.id AND x.group_name = g.name LIMIT 1) b ON true
    ), candidates AS (
        SELECT r.*,
               CASE WHEN r.job_queue THEN r.protocol = 'http' AND (r.delete_completed OR r.listed OR r.lists_http IS NOT TRUE)
                    ELSE r.listed OR r.delete_completed AND r.protocol IS DISTINCT FROM 'none' END IS TRUE AS candidate
          FROM readers r
    ), ranked AS (
        -- A worker that started after a stored job would stop deletion, so it is chosen only if all candidates did.
        -- HTTP groups and share groups come before Kafka consumer groups.
        SELECT c.*, rank() OVER (PARTITION BY c.id ORDER BY e.eligible DESC, l.late, c.protocol IS DISTINCT FROM 'http') = 1 AND e.eligible AS works
          FROM candidates c
         CROSS JOIN LATERAL (SELECT c.candidate AND c.name !~ ',|^[\s["'']|\s\Z' AS eligible) e  -- worker_groups cannot hold such a name
         CROSS JOIN LATERAL (
                SELECT e.eligible AND (c.since > '-infinity' OR EXISTS (SELECT FROM group_skips k WHERE k.group_name = c.name)) IS TRUE AND EXISTS (
                    SELECT FROM log_partitions p
                     CROSS JOIN LATERAL (SELECT GREATEST(x.base_offset, p.start_offset) AS oldest, x.created_at FROM log_segments x
                                          WHERE x.partition_id = p.id AND x.end_offset >= p.start_offset ORDER BY x.end_offset LIMIT 1) f
                     WHERE p.queue_id = c.id
                       AND COALESCE((SELECT k.start_offset > f.oldest FROM group_skips k WHERE k.group_name = c.name AND k.partition_id = p.id),
                                    f.created_at <= c.since)) AS late) l
    ), chosen AS (
        SELECT r.id, r.retention_groups AS listed, array_agg(r.name ORDER BY r.name) FILTER (WHERE r.works) AS workers,
               array_agg(r.name ORDER BY r.name) FILTER (WHERE NOT r.works AND NOT r.listed AND (r.delete_completed OR r.candidate)) AS others
          FROM ranked r
         GROUP BY r.id, r.retention_groups, r.delete_completed
        HAVING bool_or(r.works)
           -- Nothing needs recording if the default group is a worker, and the queue waits for the other groups anyway.
           AND NOT (bool_or(r.works AND r.name = chr(1)) AND (r.delete_completed OR bool_and(NOT r.candidate OR r.listed OR r.name = chr(1))))
    )
    SELECT jsonb_agg(c) INTO v_chosen FROM chosen c WHERE cardinality(c.workers) <= 100 AND cardinality(c.listed || c.others) <= 100;
    IF v_chosen IS NULL THEN
        RETURN;
    END IF;
    -- The queues come before the cluster in the lock order.
    PERFORM FROM queues q WHERE q.id IN (SELECT c.id FROM jsonb_to_recordset(v_chosen) c(id bigint)) ORDER BY q.id FOR NO KEY UPDATE;
    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    UPDATE queues q SET worker_groups = c.workers, retention_groups = q.retention_groups || c.others, workers_recorded = true, version = v_version
      FROM jsonb_to_recordset(v_chosen) c(id bigint, workers text[], others text[])
     WHERE q.id = c.id AND q.deleted_at IS NULL AND q.worker_groups = '{}';
END
$$;
