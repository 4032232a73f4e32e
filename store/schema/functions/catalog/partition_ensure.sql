-- partition_ensure returns a queue and one of its partitions, and creates either if it is missing.
-- The partition is null if the queue is a topic without it.
--
-- Locks: none if both exist, and otherwise those of partitions_ensure.
-- Indexes: queues_name, log_partitions_queue_id_name_key.
CREATE FUNCTION partition_ensure(p_queue text, p_partition text, OUT q queues, OUT p log_partitions)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    SELECT x.* INTO q FROM queues x WHERE x.name = p_queue AND x.deleted_at IS NULL;
    IF FOUND THEN
        SELECT x.* INTO p FROM partition_named(q.id, p_partition) x;
        IF FOUND OR q.fixed THEN
            RETURN;
        END IF;
    END IF;
    q := partitions_ensure(p_queue, ARRAY[p_partition]);
    SELECT x.* INTO p FROM partition_named(q.id, p_partition) x;
END
$$;
