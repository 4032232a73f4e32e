-- Replaces two indexes that began with the same column as their table's primary key. Where the statistics suggested one
-- row for that column, PostgreSQL took either index for a lookup, and then read all rows of the partition or queue.
-- A condition now fits only the index that it is meant for. The statements of the previous release can use the new ones.

---- tern: disable-tx ----

-- An interrupted build leaves an invalid index. Renaming it blocks no broker.
DROP INDEX CONCURRENTLY IF EXISTS log_txns_id_bases_invalid;
DROP INDEX CONCURRENTLY IF EXISTS dedup_index_age_invalid;
DO $$
DECLARE
    v_name text;
BEGIN
    FOREACH v_name IN ARRAY '{log_txns_id_bases,dedup_index_age}'::text[] LOOP
        IF EXISTS (SELECT FROM pg_index i WHERE i.indexrelid = to_regclass(v_name) AND NOT i.indisvalid) THEN
            EXECUTE format('ALTER INDEX %I RENAME TO %I', v_name, v_name || '_invalid');
        END IF;
    END LOOP;
END
$$;
DROP INDEX CONCURRENTLY IF EXISTS log_txns_id_bases_invalid;
DROP INDEX CONCURRENTLY IF EXISTS dedup_index_age_invalid;

-- A concurrent build waits for every open snapshot in the database. A plain one only blocks brokers, so it serves if the
-- table is small or no broker runs. A killed broker is still registered, so watch for a heartbeat.
DO $$
DECLARE
    c_small CONSTANT bigint := 8 * 1024 * 1024;
    v_seen  CONSTANT timestamptz[] := ARRAY(SELECT b.heartbeat_at FROM current_brokers b);
    v_live  boolean := false;
BEGIN
    FOR i IN 1..100 LOOP
        EXIT WHEN v_live OR v_seen = '{}' OR GREATEST(pg_relation_size('log_txns'), pg_relation_size('dedup_index')) < c_small;
        PERFORM pg_sleep(0.1);
        v_live := EXISTS (SELECT FROM current_brokers b WHERE b.heartbeat_at <> ALL (v_seen));
    END LOOP;
    IF to_regclass('log_txns_id_bases') IS NULL AND (NOT v_live OR pg_relation_size('log_txns') < c_small) THEN
        LOCK TABLE log_txns IN SHARE UPDATE EXCLUSIVE MODE;  -- autovacuum yields, and no broker waits meanwhile
        SET LOCAL lock_timeout = '100ms';
        CREATE INDEX log_txns_id_bases ON log_txns (id_hi, partition_id) WHERE id_hi IS NOT NULL;
    END IF;
    COMMIT;
    IF to_regclass('dedup_index_age') IS NULL AND (NOT v_live OR pg_relation_size('dedup_index') < c_small) THEN
        LOCK TABLE dedup_index IN SHARE UPDATE EXCLUSIVE MODE;
        SET LOCAL lock_timeout = '100ms';
        CREATE INDEX dedup_index_age ON dedup_index (queue_id, stored_at) WHERE stored_at IS NOT NULL;
    END IF;
END
$$;

-- A generated id names its row. The clock in its first half makes this index grow at its end. Its condition holds for
-- every row, but only a statement that compares id_hi can use it. Few rows share an id_hi, so a write's lookup has the partition
-- only as the filter partition_id + 0, which the primary key cannot serve.
CREATE INDEX CONCURRENTLY IF NOT EXISTS log_txns_id_bases ON log_txns (id_hi, partition_id) WHERE id_hi IS NOT NULL;
DROP INDEX CONCURRENTLY IF EXISTS log_txns_ids;

-- The ids of one append share an entry, so this index is small. Its condition holds for every row, but only a
-- statement that compares stored_at can use it.
CREATE INDEX CONCURRENTLY IF NOT EXISTS dedup_index_age ON dedup_index (queue_id, stored_at) WHERE stored_at IS NOT NULL;
DROP INDEX CONCURRENTLY IF EXISTS dedup_index_expiry;
