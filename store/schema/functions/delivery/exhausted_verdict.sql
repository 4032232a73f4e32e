-- exhausted_verdict is ack_verdict for the outcome 'exhausted', for callers that have not read the partition's queue.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION exhausted_verdict(p_partition bigint, p_dead_letters boolean) RETURNS text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT ack_verdict(q, 'exhausted', NULL, NULL, p_dead_letters) FROM queues q
             WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition));
END
$$;
