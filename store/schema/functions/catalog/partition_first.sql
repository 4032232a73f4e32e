-- partition_first gives a queue that has no partitions its first one, named p_name.
--
-- It does nothing if the queue has a partition or was deleted, so it is safe to
-- retry. It returns whether it created the partition.
--
-- Locks: the queue's row, then those of partitions_ensure. Index: queues_pkey.
CREATE FUNCTION partition_first(p_queue bigint, p_name text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = p_queue FOR NO KEY UPDATE;
    IF NOT FOUND OR v_queue.deleted_at IS NOT NULL OR v_queue.partitions > 0 THEN
        RETURN false;
    END IF;
    PERFORM partitions_ensure(v_queue.name, ARRAY[p_name]);
    RETURN true;
END
$$;
