-- kafka_groups returns the Kafka consumer groups that count in all partitions of a queue, also where they have no offset. These are the
-- groups of a queue with named partitions, and of a topic that deletes completed messages.
--
-- A named partition with an id above last_partition was created after the group began to read, and the group starts
-- at its beginning. In all other partitions its auto.offset.reset decides.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION kafka_groups(p_queue bigint) RETURNS TABLE (group_name text, last_partition bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT k.group_name, min(CASE WHEN q.fixed THEN 9223372036854775807 ELSE k.last_partition END)
      FROM (SELECT x.fixed, x.deleted_at IS NULL AND (NOT x.fixed OR deletes_completed(x)) AS counts FROM queues x WHERE x.id = p_queue LIMIT 1) q
     CROSS JOIN LATERAL (SELECT x.group_name, x.last_partition FROM kafka_subscriptions x WHERE q.counts AND x.queue_id = p_queue OFFSET 0) k
     GROUP BY k.group_name
$$;
