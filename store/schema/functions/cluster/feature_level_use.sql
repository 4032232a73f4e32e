-- feature_level_use raises the feature level for a write that needs it, in that write's
-- transaction. While an older broker prevents that, it fails with QF001 and so undoes the write.
-- Call it last, and only if the write has taken effect. It always returns true.
--
-- Locks: those of feature_level_raise.
CREATE FUNCTION feature_level_use(p_level integer, p_silent_ms bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF feature_level_raise(p_level, p_silent_ms) < p_level THEN
        RAISE EXCEPTION 'an older broker keeps the feature level below %', p_level USING ERRCODE = 'QF001';
    END IF;
    RETURN true;
END
$$;
