-- Heartbeats that leave no dead rows in the WAL.
--
-- When PostgreSQL removes a dead row of any logged table, a standby cancels all queries in that database whose snapshots
-- could see it. An update of brokers each second did that to the application's read replica, although Queen was idle.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE brokers IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- A row replaces these columns of the broker's row in brokers, whose lock guards it. Read both through current_brokers.
-- The table is never analyzed, because that updates pg_statistic, which is logged.
CREATE UNLOGGED TABLE broker_beats (
    id           integer PRIMARY KEY,
    heartbeat_at timestamptz NOT NULL,
    beats        bigint NOT NULL
) WITH (autovacuum_analyze_threshold = 2000000000);
CREATE TRIGGER refuse_outdated_broker BEFORE INSERT ON broker_beats
    FOR EACH ROW EXECUTE FUNCTION refuse_outdated_broker();

-- The rows of brokers with their latest heartbeats.
CREATE VIEW current_brokers AS
SELECT b.id, b.instance, b.host, b.port, b.peer_addr, b.version, b.functions, b.started_at,
       COALESCE(h.heartbeat_at, b.heartbeat_at) AS heartbeat_at, COALESCE(h.beats, b.beats) AS beats
  FROM brokers b LEFT JOIN broker_beats h ON h.id = b.id;

-- Whatever is written to brokers is newer than broker_beats.
CREATE FUNCTION delete_broker_beats() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM broker_beats h WHERE h.id = COALESCE(NEW.id, OLD.id);
    RETURN NULL;
END
$$;
CREATE TRIGGER delete_broker_beats AFTER INSERT OR UPDATE OR DELETE ON brokers
    FOR EACH ROW EXECUTE FUNCTION delete_broker_beats();

-- Release 0.7.0 reads only brokers. This copies the heartbeats there before such a broker chooses its id.
-- From its registration on, broker_beat writes them there.
CREATE FUNCTION log_broker_beats() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM FROM brokers ORDER BY id FOR NO KEY UPDATE;
    UPDATE brokers b SET heartbeat_at = h.heartbeat_at, beats = h.beats FROM broker_beats h WHERE h.id = b.id;
    RETURN NULL;
END
$$;

CREATE OR REPLACE FUNCTION record_inherited_heartbeats() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE cluster SET inherited_heartbeats = ARRAY(SELECT b.instance || '/' || b.beats FROM current_brokers b);
    RETURN NULL;
END
$$;
