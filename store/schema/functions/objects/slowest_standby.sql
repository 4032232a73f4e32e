-- slowest_standby returns the physical slot or connected standby that has the least WAL, or
-- nulls if there is none. Without pg_read_all_stats, the position of a standby that has no slot
-- is hidden, and counts as 0/0. A view that the server denies counts as empty.
--
-- Locks: none.
CREATE FUNCTION slowest_standby(OUT name text, OUT lsn pg_lsn)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_with_slot integer[] := '{}';
    v_standby   record;
BEGIN
    BEGIN
        v_with_slot := ARRAY(SELECT s.active_pid FROM pg_replication_slots s WHERE s.active_pid IS NOT NULL);
        SELECT format('slot %I', s.slot_name), s.restart_lsn INTO name, lsn FROM pg_replication_slots s
         WHERE s.slot_type = 'physical' AND s.restart_lsn IS NOT NULL ORDER BY s.restart_lsn LIMIT 1;
    EXCEPTION WHEN insufficient_privilege OR feature_not_supported THEN
        NULL;
    END;
    BEGIN
        SELECT r.application_name, COALESCE(r.flush_lsn, r.write_lsn, '0/0') AS at INTO v_standby
          FROM pg_stat_replication r WHERE r.pid <> ALL (v_with_slot) ORDER BY 2 LIMIT 1;
        IF FOUND AND (lsn IS NULL OR v_standby.at < lsn) THEN
            name := format('standby %I', v_standby.application_name);
            lsn := v_standby.at;
        END IF;
    EXCEPTION WHEN insufficient_privilege OR feature_not_supported THEN
        NULL;
    END;
END
$$;
