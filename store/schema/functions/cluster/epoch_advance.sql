-- epoch_advance is a step of epoch_observe. It compares the server's identity with the one stored in cluster, and returns
-- the cluster id and the database epoch. It begins a new epoch if:
--   - the system identifier or the timeline differs, as after a failover or a point-in-time recovery;
--   - the table cluster has another OID, because a dump was restored;
--   - the server's start time differs. Its files may have been replaced by older ones, which nothing else reveals;
--   - the stored epoch is below p_floor, the lowest that the caller accepts. This database has then lost commits.
--
-- A new epoch is above the stored one and p_floor. The first epoch is 1, and later ones are also above the seconds since 2026.
-- So after a restore, the epoch exceeds those that began after the backup, even if no broker remembers them.
--
-- Locks: none unless an epoch begins. Then the cluster row, which guards last_failover, and the checkpoints that restart_foreign_checkpoints resets.
CREATE FUNCTION epoch_advance(
    p_system_identifier bigint,
    p_timeline          bigint,
    p_started_at        timestamptz,
    p_floor             integer,
    OUT cluster_id      uuid,
    OUT epoch           integer
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_seconds  integer;
    v_failover boolean;
BEGIN
    SELECT c.cluster_id, c.epoch INTO cluster_id, epoch FROM cluster c
     WHERE c.system_identifier = p_system_identifier AND c.timeline = p_timeline AND c.home = c.tableoid
       AND c.started_at = p_started_at AND c.epoch >= p_floor;
    IF FOUND THEN
        RETURN;
    END IF;
    v_seconds := extract(epoch FROM clock_timestamp() - timestamptz '2026-01-01 00:00:00Z')::integer;
    v_failover := (SELECT c.epoch > 0 AND (c.timeline <> p_timeline OR p_timeline = 0) FROM cluster c);  -- 0: the server denies it
    -- The condition is checked again under the row lock, because many connections may arrive at once.
    UPDATE cluster AS c
       SET system_identifier = p_system_identifier, timeline = p_timeline, home = c.tableoid, started_at = p_started_at,
           epoch = CASE WHEN c.epoch = 0 AND p_floor = 0 THEN 1 ELSE GREATEST(c.epoch, p_floor, v_seconds) + 1 END
     WHERE c.system_identifier <> p_system_identifier OR c.timeline <> p_timeline OR c.home <> c.tableoid
        OR c.started_at <> p_started_at OR c.epoch < p_floor;
    IF FOUND AND v_failover THEN
        INSERT INTO last_failover (found_at) VALUES (clock_timestamp()) ON CONFLICT (one) DO UPDATE SET found_at = EXCLUDED.found_at;
    END IF;
    SELECT c.cluster_id, c.epoch INTO cluster_id, epoch FROM cluster c;
END
$$;
