-- access_change is access_change_base, and also stores disabled users and the origin of credentials.
--
-- Locks: those of call_begin, then those of access_change_base.
CREATE FUNCTION access_change(p_call uuid, p_version uuid, p_change jsonb) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    -- access_change_base returns true for a retry too, which must not repeat the writes below.
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN true;
    END IF;
    IF NOT access_change_base(p_call, p_version, p_change) THEN
        RETURN false;
    END IF;

    DELETE FROM access_disabled WHERE name IN (SELECT jsonb_array_elements_text(p_change -> 'enable_users'));
    INSERT INTO access_disabled (name) SELECT jsonb_array_elements_text(p_change -> 'disable_users');

    UPDATE scram_credentials s SET from_client = true
      FROM jsonb_array_elements(p_change -> 'insert_users') u,
           jsonb_to_recordset(u -> 'credentials') c (mechanism smallint, from_client boolean)
     WHERE c.from_client AND (s.user_name, s.mechanism) = (u ->> 'name', c.mechanism);
    RETURN true;
END
$$;
