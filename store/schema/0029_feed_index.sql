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

CREATE INDEX CONCURRENTLY IF NOT EXISTS log_txns_feed ON log_txns (queue_id, xact) WHERE queue_id IS NOT NULL;
