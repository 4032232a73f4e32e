-- kafka_groups returns the Kafka consumer groups that read a queue with named partitions. A topic has none.
--
-- A partition with an id above last_partition was created after the group began to read. The group starts
-- at its beginning, and retention waits for it there. In older partitions its auto.offset.reset decides,
-- and it may never commit, so retention waits only for a cursor.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION kafka_groups(p_queue bigint) RETURNS TABLE (group_name text, last_partition bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT k.group_name, min(k.last_partition)
      FROM (SELECT x.group_name, x.last_partition FROM kafka_subscriptions x WHERE x.queue_id = p_queue OFFSET 0) k
     WHERE (SELECT NOT q.fixed AND q.deleted_at IS NULL FROM queues q WHERE q.id = p_queue)
     GROUP BY k.group_name
$$;
