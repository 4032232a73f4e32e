-- An index of the timers by the id that their message will have, so that looking up a job reads no other timer.
-- An id can be too long for an index entry, so the entry has a hash.

---- tern: disable-tx ----

-- An interrupted build leaves an invalid index. Renaming it blocks no broker.
DROP INDEX CONCURRENTLY IF EXISTS timers_id_invalid;
DO $$
BEGIN
    IF EXISTS (SELECT FROM pg_index i WHERE i.indexrelid = to_regclass('timers_id') AND NOT i.indisvalid) THEN
        ALTER INDEX timers_id RENAME TO timers_id_invalid;
    END IF;
END
$$;
DROP INDEX CONCURRENTLY IF EXISTS timers_id_invalid;

-- A concurrent build waits for every open snapshot in the database. A plain one serves if the table is small and nobody is writing it.
DO $$
BEGIN
    IF to_regclass('timers_id') IS NULL AND pg_relation_size('timers') < 8 * 1024 * 1024 THEN
        LOCK TABLE timers IN SHARE MODE NOWAIT;
        CREATE INDEX timers_id ON timers (substr(sha256(COALESCE(NULLIF(txn, ''), headers[2], encode(int8send(id_hi) || int8send(id_lo), 'hex')::uuid::text::bytea)), 1, 16));
    END IF;
EXCEPTION WHEN lock_not_available THEN
    NULL;
END
$$;

CREATE INDEX CONCURRENTLY IF NOT EXISTS timers_id ON timers (substr(sha256(COALESCE(NULLIF(txn, ''), headers[2], encode(int8send(id_hi) || int8send(id_lo), 'hex')::uuid::text::bytea)), 1, 16));
