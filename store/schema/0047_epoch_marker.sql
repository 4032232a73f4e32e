-- Database epochs after a crash recovery and after a move to a clone. Both keep the system identifier and
-- the OIDs, and use sequence values or transaction ids a second time. See "Database epochs" in
-- docs/architecture.md.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE cluster, brokers IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- One row for as long as the current database epoch holds. PostgreSQL empties an unlogged table in
-- every crash recovery, also in one that keeps the server's start time.
CREATE UNLOGGED TABLE epoch_marker (
    one boolean PRIMARY KEY DEFAULT true CHECK (one)
);
INSERT INTO epoch_marker DEFAULT VALUES;

-- A snapshot or transaction id that this server has yet to reach comes from another server. Such a
-- checkpoint would pass over new writes, and such a feed entry would stay hidden from it. A trigger
-- starts those checkpoints again, whichever release begins the epoch.
--
-- Old feed entries can stay ahead for good. Each new epoch then costs their queue one more check.
CREATE FUNCTION restart_foreign_checkpoints() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    WITH foreign_queues AS MATERIALIZED (
        SELECT k.queue_id
          FROM (SELECT x.queue_id, x.feed_position FROM group_checkpoints x
                 UNION ALL SELECT x.queue_id, x.feed_position FROM block_checkpoints x) k
         WHERE pg_snapshot_xmax(k.feed_position) > pg_snapshot_xmax(pg_current_snapshot())
            OR (SELECT x.xact FROM log_txns x WHERE x.queue_id = k.queue_id AND x.xact >= pg_snapshot_xmax(pg_current_snapshot())::text::bigint
                 ORDER BY x.xact LIMIT 1) IS NOT NULL
    ), groups AS (
        DELETE FROM group_checkpoints x WHERE x.queue_id IN (TABLE foreign_queues)
    )
    -- With another basis, all blocks are visited. That also replaces the transaction ids in block_counts.
    UPDATE block_checkpoints x SET basis = '', feed_position = pg_current_snapshot() WHERE x.queue_id IN (TABLE foreign_queues);
    RETURN NULL;
END
$$;

CREATE TRIGGER restart_foreign_checkpoints AFTER UPDATE OF epoch ON cluster
    FOR EACH ROW WHEN (NEW.epoch > OLD.epoch) EXECUTE FUNCTION restart_foreign_checkpoints();

-- A heartbeat that arrives by logical replication comes with another server's rows. An epoch that began
-- before it, for example in a check of the clone, does not cover them.
CREATE FUNCTION end_epoch() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM epoch_marker WHERE one;
    RETURN NULL;
END
$$;

-- The condition is needed after ENABLE TRIGGER ALL, which makes this an ordinary trigger.
CREATE TRIGGER end_epoch AFTER INSERT OR UPDATE OR DELETE ON brokers
    FOR EACH ROW WHEN (current_setting('session_replication_role') = 'replica') EXECUTE FUNCTION end_epoch();
ALTER TABLE brokers ENABLE REPLICA TRIGGER end_epoch;
