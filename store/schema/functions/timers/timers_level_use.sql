-- timers_level_use raises the feature level if one of the applied operations p_ops has a repeating timer, which an older
-- broker would fire once and delete. Call it last.
-- Locks: those of feature_level_use.
CREATE FUNCTION timers_level_use(p_ops jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_level     CONSTANT integer := 7;
    c_silent_ms CONSTANT bigint := 60000;  -- outdatedBrokerGrace in store/versions.go
BEGIN
    IF p_ops @? '$[*].repeat' THEN
        PERFORM feature_level_use(c_level, c_silent_ms);
    END IF;
END
$$;
