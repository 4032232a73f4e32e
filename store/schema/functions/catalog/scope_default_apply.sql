-- scope_default_apply returns a queue's row with the dedup scope of its kind, unless somebody has chosen a scope. In a topic
-- a hash picks the partition, and writers differ in their hashes, so an id is unique in the whole queue. It writes nothing.
--
-- Locks: none.
CREATE FUNCTION scope_default_apply(p_queue queues) RETURNS queues
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF NOT p_queue.configs ? 'queen.dedup.scope' THEN
        p_queue.dedup_queue_wide := p_queue.fixed;
    END IF;
    RETURN p_queue;
END
$$;
