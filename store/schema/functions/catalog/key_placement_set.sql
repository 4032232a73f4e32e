-- key_placement_set stores how a topic's writers place keys, unless the topic has changed since the catalog version
-- p_version. It returns whether it did that.
--
-- Locks: the queue's row, then the cluster row. Index: queues_pkey.
CREATE FUNCTION key_placement_set(p_queue bigint, p_version bigint, p_placement jsonb) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_version bigint;
BEGIN
    PERFORM FROM queues q WHERE q.id = p_queue AND (q.version = p_version AND q.deleted_at IS NULL) IS TRUE FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    UPDATE queues q SET key_placement = p_placement, version = v_version WHERE q.id = p_queue;
    RETURN true;
END
$$;
