-- awaited_groups returns the groups that must finish a partition's message before it is deleted as completed. They are the
-- groups in p_named, whether or not they exist, and every group that has read any partition of the queue. A group may be listed twice.
--
-- p_named holds the queue's queue_workers and retention_groups. since is the argument of group_position.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION awaited_groups(p_queue bigint, p_partition bigint, p_named text[]) RETURNS TABLE (group_name text, since timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.name, (SELECT y.created_at FROM subscriptions y WHERE y.queue_id = p_queue AND y.group_name = r.name)
      FROM (SELECT unnest(p_named)
            UNION ALL
            SELECT y.group_name FROM subscriptions y WHERE y.queue_id = p_queue AND y.group_name <> ALL (p_named)
            UNION ALL
            SELECT y.group_name FROM kafka_subscriptions y WHERE y.queue_id = p_queue
            UNION ALL
            SELECT y.group_name FROM cursors y WHERE y.partition_id = p_partition AND y.group_name <> ALL (p_named)) r(name)
$$;
