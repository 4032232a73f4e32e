-- epoch_observe returns the database epoch, which is at least p_floor, with the cluster id and the server's system identifier
-- and timeline. It begins a new epoch after a restart, crash, failover or restore, because each may have lost commits.
--
-- epoch_of_server detects most of these. Recovery after a backend crash keeps the server's start time, and shows only in that
-- the unlogged table epoch_marker is empty. Such an epoch counts as a restart, so Kafka groups keep their members.
-- Amazon Aurora keeps unlogged tables in a crash. There, the marker is deleted if no earlier session is left; see server_start.
--
-- After logical replication, another broker may still be connected in the old epoch, and never see the marker missing.
-- Its count of heartbeats is therefore reset, which makes it connect again.
--
-- The heartbeats in broker_beats are lost with the marker. So each broker counts as having just
-- fallen silent: it is not live, but may still return and write.
--
-- Locks: on Aurora, those of server_start. Then those of epoch_of_server. Without the marker, the row of cluster, then those of brokers.
CREATE FUNCTION epoch_observe(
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
    c_dead_after CONSTANT interval := '5 seconds';  -- store.BrokerDeadAfter
    v_marked     boolean;
    v_before     integer;
    v_started_at timestamptz;
BEGIN
    IF EXISTS (SELECT FROM pg_catalog.pg_proc p WHERE p.proname = 'aurora_version') THEN
        v_started_at := server_start();
        DELETE FROM epoch_marker m USING cluster c WHERE m.one AND c.started_at <> v_started_at;
    END IF;
    -- The marker is read first. Afterwards, it might belong to a later epoch than the one returned.
    SELECT EXISTS (SELECT FROM epoch_marker m WHERE m.one), c.epoch INTO v_marked, v_before FROM cluster c;
    SELECT o.* INTO cluster_id, system_id, timeline, epoch FROM epoch_of_server(p_floor) o;
    IF v_marked THEN
        RETURN;
    END IF;
    SELECT c.epoch, c.started_at INTO epoch, v_started_at FROM cluster c FOR NO KEY UPDATE;
    INSERT INTO epoch_marker DEFAULT VALUES ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    UPDATE brokers b SET (heartbeat_at, beats) = (
        SELECT GREATEST(x.heartbeat_at, clock_timestamp() - c_dead_after),
               CASE WHEN epoch = v_before THEN 0 ELSE x.beats END
          FROM current_brokers x WHERE x.id = b.id);
    IF epoch = v_before THEN
        UPDATE cluster SET started_at = '-infinity';
        SELECT o.epoch INTO epoch FROM epoch_advance(system_id, timeline, v_started_at, p_floor) o;
    END IF;
END
$$;
