-- key_warnings returns the first current warnings about writers that disagree on the partition of a key.
-- A p_queue of 0 selects all queues.
--
-- Locks: none. Indexes: the primary keys and those of key_dependents.
CREATE FUNCTION key_warnings(p_queue bigint) RETURNS TABLE (queue text, problem text, fix text)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    SELECT (SELECT q.name FROM queues q WHERE q.id = k.queue_id), w.problem, w.fix
      FROM key_samples k CROSS JOIN LATERAL jsonb_to_recordset(k.warnings) w(problem text, fix text, until timestamptz)
     WHERE k.queue_id BETWEEN p_queue AND COALESCE(NULLIF(p_queue, 0), 9223372036854775807)
       AND CASE WHEN w.until > now() THEN key_dependents(k.queue_id) IS NOT NULL END
     ORDER BY k.queue_id LIMIT 100;
END
$$;
