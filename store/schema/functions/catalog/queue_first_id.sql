-- queue_first_id runs before a push with an id to a topic whose dedup window nobody has set. The topic gets the
-- window p_window, and the queue as its scope unless somebody has chosen one. It returns whether it did that.
--
-- Locks: the queue's row, then the cluster row. Index: queues_pkey.
CREATE FUNCTION queue_first_id(p_queue bigint, p_window integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
BEGIN
    UPDATE queues q SET auto_created = false
     WHERE q.id = p_queue AND q.window_from = 'kafka' AND q.dedup_window_seconds = 0 AND (q.deleted_at IS NULL) IS TRUE
    RETURNING q.* INTO v_queue;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    v_queue.dedup_window_seconds := p_window;
    v_queue.window_from := 'default';
    PERFORM queue_options_set(scope_default_apply(v_queue));
    RETURN true;
END
$$;
