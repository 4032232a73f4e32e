-- Safe deletion of objects beside copies and standbys, erasure of deleted records, and moves by
-- logical replication.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE cluster, objects IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- The end of the WAL, or null if the server denies it.
CREATE FUNCTION object_wal_position() RETURNS pg_lsn
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN pg_current_wal_lsn();
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END
$$;

ALTER TABLE objects
    ADD COLUMN generation uuid,         -- that registered it; null counts as inherited
    ADD COLUMN written    bigint,       -- the bytes of a file without its padding, if its writer reported them
    ADD COLUMN dirty_at   timestamptz;  -- when it was first seen to hold bytes that nothing refers to

-- For a closed object, the WAL position that standbys must reach before it is deleted. The
-- constant default gives existing rows a value without rewriting them.
DO $$
BEGIN
    EXECUTE format('ALTER TABLE objects ADD COLUMN closed_lsn pg_lsn DEFAULT %L', object_wal_position());
END
$$;
ALTER TABLE objects ALTER COLUMN closed_lsn DROP DEFAULT;

-- A trigger does this for brokers of every version.
CREATE FUNCTION record_object_closing() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    NEW.closed_lsn := object_wal_position();
    RETURN NEW;
END
$$;
CREATE TRIGGER record_object_closing BEFORE UPDATE OF delete_at ON objects
    FOR EACH ROW WHEN (OLD.delete_at IS NULL AND NEW.delete_at IS NOT NULL) EXECUTE FUNCTION record_object_closing();

-- A lineage.State. It is null until the first broker of this version uses an existing store.
ALTER TABLE object_store ADD COLUMN lineage jsonb;

-- Older brokers write no lineage record. If some are registered and none has reached this server,
-- they may still serve the database that this one was copied from.
DO $$
DECLARE
    v_started_at timestamptz;
BEGIN
    BEGIN
        v_started_at := pg_postmaster_start_time();
    EXCEPTION WHEN OTHERS THEN
        NULL;
    END;
    UPDATE object_store SET lineage = jsonb_build_object('Owner', owner, 'Lost', true)
     WHERE (SELECT bool_and((c.started_at <> v_started_at) IS TRUE OR b.instance || '/' || b.beats = ANY (c.inherited_heartbeats))
              FROM brokers b, cluster c);
END
$$;

-- Logical replication starts from a dump without data, which leaves object_store_copy unpopulated.
CREATE OR REPLACE FUNCTION object_store_home() RETURNS text
LANGUAGE plpgsql STABLE
SET search_path FROM CURRENT
AS $$
DECLARE
    v_database text;
    v_copy     uuid;
BEGIN
    BEGIN
        SELECT d.oid INTO v_database FROM pg_database d WHERE d.datname = current_database();
    EXCEPTION WHEN insufficient_privilege OR feature_not_supported THEN
        v_database := current_database();
    END;
    BEGIN
        SELECT o.id INTO v_copy FROM object_store_copy o;
    EXCEPTION WHEN object_not_in_prerequisite_state THEN
        NULL;
    END;
    RETURN (SELECT concat_ws('/', c.system_identifier, v_database, c.tableoid, v_copy) FROM cluster c);
END
$$;

-- Logical replication does not copy sequences either. A new database epoch moves all others
-- (see 0004_epoch_ids.sql), but outbox ids must stay dense.
CREATE FUNCTION advance_outbox_sequence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_used CONSTANT bigint := GREATEST((SELECT max(id) FROM outbox_pending), (SELECT max(id) FROM outbox_rejected));
BEGIN
    IF v_used IS NOT NULL AND nextval('outbox_pending_id_seq') < v_used THEN
        PERFORM setval('outbox_pending_id_seq', v_used);
    END IF;
    RETURN NULL;
END
$$;
REVOKE ALL ON FUNCTION advance_outbox_sequence() FROM PUBLIC;

CREATE TRIGGER advance_outbox_sequence AFTER UPDATE OF epoch ON cluster
    FOR EACH ROW WHEN (NEW.epoch > OLD.epoch) EXECUTE FUNCTION advance_outbox_sequence();
