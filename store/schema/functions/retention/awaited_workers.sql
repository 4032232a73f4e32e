-- awaited_workers returns the groups for which a job queue keeps its jobs, whichever other groups have finished them. A job
-- queue is one whose order or delivery limit shows that it expects workers. Its workers are the groups that have popped
-- or have fetched as a share group. The default group stands for them until the first one arrives.
--
-- There are no rows for another queue, nor if retention_groups names a group of workers and so chooses among them.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION awaited_workers(p_queue bigint) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_default_group CONSTANT text := chr(1);
BEGIN
    RETURN QUERY
    SELECT unnest(COALESCE(w.names, ARRAY[c_default_group]))
      FROM queues q, (SELECT array_agg(b.group_name) AS names FROM subscriptions b WHERE b.queue_id = p_queue AND b.protocol = 'http') w
     WHERE q.id = p_queue AND (q.unordered OR q.max_deliveries > 0) AND (w.names && q.retention_groups) IS NOT TRUE;
END
$$;
