-- results_kept_from returns the time from which a queue keeps its results. It is infinity for a deleted queue.
--
-- Locks: none. Index: queues_pkey.
CREATE FUNCTION results_kept_from(p_queue bigint) RETURNS timestamptz
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN COALESCE((SELECT now() - q.result_retention_seconds * interval '1 second' FROM queues q
                      WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE), 'infinity');
END
$$;
