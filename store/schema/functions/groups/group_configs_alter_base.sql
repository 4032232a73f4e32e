-- group_configs_alter_base removes the configs p_delete of a group, then sets those of p_set.
-- A group that has none left loses its row. A retry of a call changes nothing.
--
-- Locks: those of call_begin, then the row of cluster, which guards group_configs.
CREATE FUNCTION group_configs_alter_base(p_call uuid, p_group text, p_set jsonb, p_delete text[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_configs jsonb;
BEGIN
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN;
    END IF;
    UPDATE cluster SET catalog_version = catalog_version + 1;
    DELETE FROM group_configs WHERE group_name = p_group RETURNING configs INTO v_configs;
    v_configs := (COALESCE(v_configs, '{}') - COALESCE(p_delete, '{}')) || COALESCE(p_set, '{}');
    IF v_configs <> '{}' THEN
        INSERT INTO group_configs (group_name, configs) VALUES (p_group, v_configs);
    END IF;
    PERFORM call_end(p_call, 'true');
END
$$;
