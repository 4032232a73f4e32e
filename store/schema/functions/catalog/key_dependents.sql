-- key_dependents returns the features of a queue that need each key to stay in one partition, as
-- {order, deduplication, compaction}. It returns null if there are none, or if the queue does not exist.
--
-- Locks: none. Indexes: queues_pkey, subscriptions_key_order.
CREATE FUNCTION key_dependents(p_queue bigint) RETURNS jsonb
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT to_jsonb(d)
              FROM (SELECT q.key_order OR EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = p_queue AND b.key_order) AS "order",
                           q.dedup_source = 'key' AND NOT q.dedup_queue_wide AS deduplication, q.cleanup_compact AS compaction
                      FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE) d
             WHERE d."order" OR d.deduplication OR d.compaction);
END
$$;
