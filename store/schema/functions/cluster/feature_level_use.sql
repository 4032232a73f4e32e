-- feature_level_use raises the feature level for a write that needs it, in that write's transaction. While a broker that
-- supports less is registered, it fails with QF001 and so undoes the write. Call it last, and only if the write has
-- taken effect. It always returns true.
--
-- A broker is ignored once it has been silent for p_silent_ms of database uptime. If
-- it comes back, the refuse_outdated_broker triggers stop it.
--
-- Locks: none unless the level can rise. Then the row of cluster, which blocks
-- registrations, and all rows of brokers (shared), which blocks heartbeats.
CREATE FUNCTION feature_level_use(p_level integer, p_silent_ms bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_locked boolean := false;
    v_start  timestamptz;
BEGIN
    BEGIN
        v_start := pg_postmaster_start_time();
    EXCEPTION WHEN OTHERS THEN -- denied; the stored time is no earlier
        SELECT c.started_at INTO v_start FROM cluster c;
    END;
    WHILE (SELECT c.feature_level FROM cluster c) < p_level LOOP
        -- abs: a heartbeat far in the future comes from a clock that was set back.
        IF EXISTS (SELECT FROM current_brokers b WHERE broker_feature_level(b.functions) < p_level
                      AND abs(extract(epoch FROM clock_timestamp() - GREATEST(b.heartbeat_at, v_start))) * 1000 < p_silent_ms) THEN
            RAISE EXCEPTION 'an older broker keeps the feature level below %', p_level USING ERRCODE = 'QF001';
        ELSIF v_locked THEN
            UPDATE cluster SET feature_level = p_level;
        ELSE
            PERFORM FROM cluster FOR UPDATE;
            PERFORM FROM brokers ORDER BY id FOR SHARE;
            v_locked := true;
        END IF;
    END LOOP;
    RETURN true;
END
$$;
