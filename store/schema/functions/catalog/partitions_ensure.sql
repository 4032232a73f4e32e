-- partitions_ensure creates the named partitions of a queue that are missing, and returns the
-- queue's row. A missing queue is created as an HTTP queue with the default options. A topic is
-- left unchanged.
--
-- Locks: the queue's row, new rows, then those of partitions_announce. Index: queues_name.
CREATE FUNCTION partitions_ensure(p_queue text, p_names text[]) RETURNS queues
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
BEGIN
    LOOP
        PERFORM queue_insert(p_queue);
        SELECT x.* INTO v_queue FROM queues x WHERE x.name = p_queue AND x.deleted_at IS NULL FOR NO KEY UPDATE;
        EXIT WHEN FOUND;  -- retry if it was deleted between the two statements
    END LOOP;
    IF NOT v_queue.fixed AND partitions_insert(v_queue.id, p_names) <> '{}' THEN
        PERFORM partitions_announce(v_queue.id);
        SELECT x.* INTO v_queue FROM queues x WHERE x.id = v_queue.id;
    END IF;
    RETURN v_queue;
END
$$;
