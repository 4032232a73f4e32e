-- queue_workers returns the groups that must finish a message before it is deleted as completed, whether or not they
-- exist: those in worker_groups, or else the default group. A queue that deletes no completed messages has only named workers.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION queue_workers(p_queue queues) RETURNS text[]
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_queue.worker_groups = '{}' AND deletes_completed(p_queue) THEN ARRAY[chr(1)] ELSE p_queue.worker_groups END
$$;
