-- deletes_messages reports whether a queue's retention by time, size and consumption applies.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION deletes_messages(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_queue.cleanup_delete AND NOT p_queue.retention_disabled AND NOT p_queue.mirrored
$$;
