-- objects_close closes those of the objects that nothing refers to and no writer uses.
-- They may be deleted after p_delay. It returns their number. A restored dump closes none.
--
-- Locks: objects, skipped if locked. References are read in a later statement, which sees
-- every reference added under these locks. Indexes: objects_pkey, object_references_pkey.
CREATE FUNCTION objects_close(p_ids uuid[], p_delay interval) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_closed integer;
BEGIN
    p_ids := ARRAY(SELECT o.id FROM objects o
                    WHERE o.id = ANY (p_ids) AND o.delete_at IS NULL AND o.busy_until < clock_timestamp()
                      AND (SELECT s.home = object_store_home() FROM object_store s)
                      FOR UPDATE SKIP LOCKED);
    UPDATE objects o SET delete_at = clock_timestamp() + p_delay
     WHERE o.id = ANY (p_ids) AND (SELECT true FROM object_references r WHERE r.object_id = o.id LIMIT 1) IS NULL;
    GET DIAGNOSTICS v_closed = ROW_COUNT;
    RETURN v_closed;
END
$$;
