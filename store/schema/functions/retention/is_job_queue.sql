-- is_job_queue reports whether a queue expects workers: it names them, or its order or delivery limit shows that.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION is_job_queue(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_queue.worker_groups <> '{}' OR p_queue.unordered OR p_queue.max_deliveries > 0
$$;
