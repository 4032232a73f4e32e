-- kafka_groups_1 returns the Kafka consumer groups that read a queue with named partitions. A topic has none.
--
-- Where such a group has no offset, it may need every message, so retention and lag place it at the
-- log start. It starts there if the partition's id is above last_partition, which means that the
-- partition was created after the group began to read. Elsewhere its auto.offset.reset decides.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION kafka_groups_1(p_queue bigint) RETURNS TABLE (group_name text, last_partition bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT k.group_name, min(k.last_partition)
      FROM (SELECT x.group_name, x.last_partition FROM kafka_subscriptions x WHERE x.queue_id = p_queue OFFSET 0) k
     WHERE (SELECT NOT q.fixed AND q.deleted_at IS NULL FROM queues q WHERE q.id = p_queue)
     GROUP BY k.group_name
$$;
