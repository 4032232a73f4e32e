-- awaited_workers returns the groups for which a job queue keeps its jobs, whichever other groups have finished them.
-- There are no rows for another queue.
--
-- These are the groups in worker_groups, whether or not they exist. Without that option, Queen has to guess: it takes the
-- groups that have popped or have fetched as a share group, and the default group until the first one arrives. Without
-- delete_completed, retention_groups may choose among those.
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
    SELECT unnest(COALESCE(NULLIF(q.worker_groups, '{}'),
                           (SELECT COALESCE(array_agg(b.group_name) FILTER (WHERE NOT q.delete_completed AND b.group_name = ANY (q.retention_groups)),
                                            array_agg(b.group_name))
                              FROM subscriptions b WHERE b.queue_id = p_queue AND b.protocol = 'http'),
                           ARRAY[c_default_group]))
      FROM queues q WHERE q.id = p_queue AND is_job_queue(q);
END
$$;
