-- The index of the feed, unless 0028_feed.sql has built it.

---- tern: disable-tx ----

-- An interrupted build leaves an invalid index. Renaming it blocks no broker.
DROP INDEX CONCURRENTLY IF EXISTS log_txns_feed_invalid;
DO $$
BEGIN
    IF EXISTS (SELECT FROM pg_index i WHERE i.indexrelid = to_regclass('log_txns_feed') AND NOT i.indisvalid) THEN
        ALTER INDEX log_txns_feed RENAME TO log_txns_feed_invalid;
    END IF;
END
$$;
DROP INDEX CONCURRENTLY IF EXISTS log_txns_feed_invalid;

-- A concurrent build waits for every open snapshot in the database. A plain one only blocks brokers,
-- and none can start during a migration. A killed broker is still registered, so watch for a heartbeat.
DO $$
DECLARE
    v_seen timestamptz[] := ARRAY(SELECT b.heartbeat_at FROM brokers b);
BEGIN
    IF to_regclass('log_txns_feed') IS NOT NULL THEN
        RETURN;
    END IF;
    FOR i IN 1..100 LOOP
        EXIT WHEN NOT EXISTS (SELECT FROM brokers);
        PERFORM pg_sleep(0.1);
        IF EXISTS (SELECT FROM brokers b WHERE b.heartbeat_at <> ALL (v_seen)) THEN
            RETURN;
        END IF;
    END LOOP;
    CREATE INDEX log_txns_feed ON log_txns (queue_id, xact) WHERE queue_id IS NOT NULL;
END
$$;

CREATE INDEX CONCURRENTLY IF NOT EXISTS log_txns_feed ON log_txns (queue_id, xact) WHERE queue_id IS NOT NULL;
