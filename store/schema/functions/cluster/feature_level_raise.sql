-- feature_level_raise raises the cluster's feature level to the highest one that the
-- caller and all registered brokers support, and returns the level in force.
--
-- A broker is ignored once it has been silent for p_silent_ms of database uptime. If
-- it comes back, the refuse_outdated_broker triggers stop it.
--
-- Locks: none while the level cannot rise. Otherwise the row of cluster, which blocks
-- registrations, then all rows of brokers (shared), which blocks heartbeats.
CREATE FUNCTION feature_level_raise(p_supported integer, p_silent_ms bigint) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_level  integer;
    v_target integer;
    v_locked boolean := false;
    v_start  timestamptz;
BEGIN
    BEGIN
        v_start := pg_postmaster_start_time();
    EXCEPTION WHEN OTHERS THEN -- denied; the stored time is no earlier
        SELECT c.started_at INTO v_start FROM cluster c;
    END;
    LOOP
        SELECT c.feature_level INTO v_level FROM cluster c;
        -- abs: a heartbeat far in the future comes from a clock that was set back.
        SELECT LEAST(p_supported, min(broker_feature_level(b.functions))) INTO v_target FROM brokers b
         WHERE abs(extract(epoch FROM clock_timestamp() - GREATEST(b.heartbeat_at, v_start))) * 1000 < p_silent_ms;
        IF v_target <= v_level THEN
            RETURN v_level;
        END IF;
        EXIT WHEN v_locked;
        PERFORM FROM cluster FOR UPDATE;
        PERFORM FROM brokers ORDER BY id FOR SHARE;
        v_locked := true;
    END LOOP;
    UPDATE cluster SET feature_level = v_target;
    RETURN v_target;
END
$$;
