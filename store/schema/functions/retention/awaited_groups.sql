-- awaited_groups returns the groups that must finish a partition's message before it is deleted as completed. A group may be
-- listed twice. since is the argument of group_position.
--
-- They are queue_workers and retention_groups. A group without an offset keeps everything, but delete_completed places it where it
-- would start. With waits_for_all_readers, they include every group that has a subscription to the queue or a cursor in the partition,
-- and those of kafka_groups that are older than the partition.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION awaited_groups(p_queue bigint, p_partition bigint) RETURNS TABLE (group_name text, since timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.name, (SELECT y.created_at FROM subscriptions y WHERE q.delete_completed AND y.queue_id = p_queue AND y.group_name = r.name)
      FROM (SELECT x.delete_completed, x.retention_groups, queue_workers(x) AS workers, waits_for_all_readers(x) AS all_readers
              FROM queues x WHERE x.id = p_queue LIMIT 1) q
     CROSS JOIN LATERAL (
            SELECT unnest(q.workers || q.retention_groups)
            UNION ALL
            SELECT y.group_name FROM subscriptions y WHERE q.all_readers AND y.queue_id = p_queue AND y.group_name <> ALL (q.workers)
            UNION ALL
            SELECT y.group_name FROM kafka_groups(p_queue) y WHERE q.all_readers AND p_partition > y.last_partition
            UNION ALL
            SELECT y.group_name FROM cursors y WHERE q.all_readers AND y.partition_id = p_partition AND y.group_name <> ALL (q.workers)) r(name)
$$;
