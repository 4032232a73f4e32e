-- group_config_bounds_alter removes the cluster-wide bounds of group configs named in p_delete, then sets those of p_set.
-- A retry with the same p_call changes nothing.
--
-- Locks: those of call_begin, then the row of cluster, which guards group_config_bounds.
CREATE FUNCTION group_config_bounds_alter(p_call uuid, p_set jsonb, p_delete text[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN;
    END IF;
    UPDATE cluster SET catalog_version = catalog_version + 1;
    DELETE FROM group_config_bounds WHERE name = ANY (p_delete) OR p_set ? name;
    INSERT INTO group_config_bounds (name, value) SELECT key, value FROM jsonb_each_text(p_set);
    PERFORM call_end(p_call, 'true');
END
$$;
