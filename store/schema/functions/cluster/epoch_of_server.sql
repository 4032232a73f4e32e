-- epoch_of_server is a step of epoch_observe, and has the same results. It reads the server's system identifier, timeline and
-- start time, and passes them to epoch_advance.
--
-- A managed service may deny any of the system functions, with an error code of its own.
-- The stored system identifier or timeline then stays, so that roles with different
-- privileges agree. That is safe because a failover or a physical restore always leads to a
-- server with another start time, and a restored dump to another cluster table.
--
-- Locks: those of server_start if the start time is denied, then those of epoch_advance.
CREATE FUNCTION epoch_of_server(
    p_floor        integer,
    OUT cluster_id uuid,
    OUT system_id  bigint,
    OUT timeline   bigint,
    OUT epoch      integer
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_started_at timestamptz;
BEGIN
    BEGIN
        v_started_at := pg_postmaster_start_time();
    EXCEPTION WHEN OTHERS THEN
        v_started_at := server_start();
    END;
    BEGIN
        SELECT s.system_identifier INTO STRICT system_id FROM pg_control_system() s;
    EXCEPTION WHEN OTHERS THEN
        SELECT c.system_identifier INTO system_id FROM cluster c;
    END;
    BEGIN
        -- pg_control_checkpoint() has the old timeline until a promoted standby's first checkpoint.
        timeline := ('x' || lpad(left(pg_walfile_name(pg_current_wal_lsn()), 8), 16, '0'))::bit(64)::bigint;
    EXCEPTION WHEN OTHERS THEN
        SELECT c.timeline INTO timeline FROM cluster c;
    END;
    SELECT o.cluster_id, o.epoch INTO cluster_id, epoch FROM epoch_advance(system_id, timeline, v_started_at, p_floor) o;
END
$$;
