-- waits_for_all_readers reports whether a queue deletes a completed message only once every group that reads it has finished it.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION waits_for_all_readers(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_queue.delete_completed AND (p_queue.worker_groups = '{}' OR p_queue.workers_recorded)
$$;
