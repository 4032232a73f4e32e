-- topic_keyed reports whether a topic's options need a push to reach the same partition as a Kafka record with its key.
-- That holds only while it stays a topic, because a queue sends the push to its default partition.
--
-- Locks: none.
CREATE FUNCTION topic_keyed(p_queue queues) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN p_queue.key_order OR p_queue.dedup_source <> 'none';
END
$$;
