-- Dead letters that are replayed to an ordered group.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE cursors IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- The cursor has passed these offsets, or has them in acked. Its lock guards the rows.
CREATE TABLE cursor_replays (
    partition_id   bigint NOT NULL,
    group_name     text COLLATE "C" NOT NULL,
    record_offset  bigint NOT NULL,
    letter         bigint NOT NULL,  -- in dead_letters, where its replay is pending
    dead_segment   bigint NOT NULL,  -- the letter's segment_end
    due_at         timestamptz NOT NULL,  -- infinity while the job is held
    deliveries     integer NOT NULL DEFAULT 0,
    failures       integer NOT NULL DEFAULT 0,
    expired_leases integer NOT NULL DEFAULT 0,  -- in a row
    last_error     text,
    last_delivery  boolean NOT NULL DEFAULT false,  -- its latest delivery was the last permitted one
    lease_id       uuid,  -- the lease that has delivered it and sent no ack; the cursor decides whether that is live
    late           boolean NOT NULL DEFAULT false,  -- a returned job has ended that lease, which may still send this ack
    PRIMARY KEY (partition_id, group_name, record_offset)
);
CREATE INDEX cursor_replays_leased ON cursor_replays (lease_id) WHERE lease_id IS NOT NULL;
CREATE INDEX cursor_replays_held ON cursor_replays (due_at) WHERE due_at = 'infinity';

-- The offset and due_at of the cursor's first row in cursor_replays, or null. A lease of such rows has a lease_end of -1.
ALTER TABLE cursors ADD COLUMN replay_from bigint;
ALTER TABLE cursors ADD COLUMN replay_at timestamptz;

-- The replays of a cursor that is moved or deleted become dead letters again.
CREATE FUNCTION cancel_cursor_replays() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_letters bigint[];
BEGIN
    WITH canceled AS (
        DELETE FROM cursor_replays r WHERE r.partition_id = OLD.partition_id AND r.group_name = OLD.group_name RETURNING r.letter
    )
    SELECT array_agg(x.letter) INTO v_letters FROM canceled x;
    UPDATE dead_letters l SET replay = NULL WHERE l.id = ANY (v_letters);
    UPDATE cursors c SET replay_from = NULL, replay_at = NULL WHERE c.partition_id = NEW.partition_id AND c.group_name = NEW.group_name;
    RETURN NULL;
END
$$;

CREATE TRIGGER cancel_replays AFTER UPDATE OF metadata OR DELETE ON cursors
    FOR EACH ROW WHEN (OLD.replay_from IS NOT NULL) EXECUTE FUNCTION cancel_cursor_replays();
CREATE TRIGGER record_replay AFTER UPDATE OF replay_at ON cursors
    FOR EACH ROW WHEN (OLD.replay_at IS NULL OR OLD.replay_at > clock_timestamp() OR NEW.replay_from < OLD.replay_from)
    EXECUTE FUNCTION record_unfinished();

-- Returns the receipts that would complete the given jobs of a lease, in key order and without repeats. held is false unless
-- the lease holds them all. An old snapshot misses extensions, so the lease need only outlast p_as_of, which precedes the snapshot.
--
-- It reads from one snapshot. Its caller's transaction keeps no lock of a broker's table, which would delay migrations.
CREATE OR REPLACE FUNCTION receipts_propose(p_lease uuid, p_partitions bigint[], p_offsets bigint[], p_as_of timestamptz, OUT receipts job_receipts[], OUT held boolean)
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    v_parts   bigint[];
    v_queue   text;
    v_checked bigint;  -- the partition of v_queue
    v_held    boolean;
    r         job_receipts;
BEGIN
    SELECT l.group_name, l.partitions INTO r.group_name, v_parts FROM leases l WHERE l.id = p_lease;
    held := FOUND;
    FOR r.partition_id, r.record_offset IN SELECT DISTINCT u.p, u.o FROM unnest(p_partitions, p_offsets) u(p, o) WHERE held ORDER BY u.p, u.o LOOP
        IF r.partition_id IS DISTINCT FROM v_checked THEN
            SELECT CASE WHEN q.deleted_at IS NULL THEN q.name END INTO v_queue FROM queues q
             WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = r.partition_id) AND r.partition_id = ANY (v_parts);
            IF v_queue IS NULL THEN
                SELECT NULL, false INTO receipts, held;
                EXIT;
            END IF;
            PERFORM prefix_check('complete', 'complete_prefix_any()', 'complete_needs_prefix()', 'complete the jobs of', v_queue);
            v_checked := r.partition_id;
        END IF;
        IF get_byte(uuid_send(p_lease), 6) >> 4 = 8 THEN  -- the UUID version of an unordered group's lease
            SELECT x.first_offset <= r.record_offset AND x.state = 'acquired' AND x.member = p_lease::text AND x.due_at > p_as_of INTO v_held
              FROM share_ranges x WHERE x.partition_id = r.partition_id AND x.group_name = r.group_name AND x.last_offset >= r.record_offset
             ORDER BY x.last_offset LIMIT 1;
        ELSE  -- the backward scan finds the newest version first
            SELECT c.lease_id = p_lease AND c.lease_until > p_as_of
                   AND CASE WHEN c.lease_end >= 0 THEN r.record_offset BETWEEN c.next_offset AND c.lease_end AND r.record_offset <> ALL (c.acked)
                            ELSE (SELECT x.lease_id = p_lease FROM cursor_replays x
                                   WHERE x.partition_id = r.partition_id AND x.group_name = r.group_name AND x.record_offset = r.record_offset) END
              INTO v_held FROM cursors c WHERE c.partition_id BETWEEN r.partition_id AND r.partition_id AND c.group_name = r.group_name
             ORDER BY c.partition_id DESC LIMIT 1;
        END IF;
        SELECT g.generation INTO r.generation FROM job_generation(r.partition_id, r.group_name, r.record_offset) g;
        held := held AND v_held IS TRUE;
        receipts := array_append(receipts, r);
    END LOOP;
    RAISE SQLSTATE 'QJ000';
EXCEPTION WHEN SQLSTATE 'QJ000' THEN
    NULL;  -- the rollback has released the table locks
END
$$;

-- A running broker's cached plans have the old columns of the functions that return such rows. This changes nothing
-- else, but makes PostgreSQL plan their callers again.
DO $$
DECLARE
    f record;
BEGIN
    FOR f IN SELECT p.oid::regprocedure AS name, p.procost FROM pg_proc p
              WHERE p.prorettype = 'cursors'::regtype AND pg_has_role(p.proowner, 'USAGE')
    LOOP
        EXECUTE format('ALTER FUNCTION %s COST %s', f.name, f.procost);
    END LOOP;
END
$$;
