-- The feed of written partitions. docs/architecture.md, "The feed", has the design. A default and a
-- trigger keep it complete, whichever release writes.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE log_txns IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- The feed entry of a row: its queue, and the id of the transaction that wrote it. Both are null in
-- rows that are older than this migration.
ALTER TABLE log_txns
    ADD COLUMN queue_id bigint,
    ADD COLUMN xact     bigint;
ALTER TABLE log_txns ALTER COLUMN xact SET DEFAULT pg_current_xact_id()::text::bigint;

CREATE FUNCTION set_feed_queue() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    SELECT p.queue_id INTO NEW.queue_id FROM log_partitions p WHERE p.id = NEW.partition_id;
    RETURN NEW;
END
$$;

-- The fast paths set the queue themselves.
CREATE TRIGGER set_feed_queue BEFORE INSERT ON log_txns
    FOR EACH ROW WHEN (NEW.queue_id IS NULL) EXECUTE FUNCTION set_feed_queue();

-- Beside running brokers, 0029_feed_index.sql builds this index concurrently, which waits for every
-- open snapshot in the database. A new or small installation is spared that wait.
DO $$
BEGIN
    IF pg_relation_size('log_txns') < 8 * 1024 * 1024 THEN
        CREATE INDEX log_txns_feed ON log_txns (queue_id, xact) WHERE queue_id IS NOT NULL;
    END IF;
END
$$;
