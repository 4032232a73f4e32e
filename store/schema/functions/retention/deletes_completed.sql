-- deletes_completed reports whether a queue has an option that deletes messages once its awaited_groups have finished them.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION deletes_completed(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_queue.delete_completed OR p_queue.retention_groups <> '{}'
$$;
