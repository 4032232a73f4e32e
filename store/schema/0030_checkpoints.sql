-- Each group's checkpoint in the feed. Triggers keep it complete, whichever release writes.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE subscriptions, cursors IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- How far an HTTP group's unfinished partitions have been recorded. While basis is current, each
-- of them has a row in unfinished_partitions, a feed entry after feed_position, or a number from
-- scan_from on.
CREATE TABLE group_checkpoints (
    queue_id      bigint NOT NULL,
    group_name    text COLLATE "C" NOT NULL,
    basis         text NOT NULL,         -- see checkpoint_basis_1
    feed_position pg_snapshot NOT NULL,  -- it has passed the entries of the transactions that are visible in it
    scan_from     integer,               -- null once all partitions have been scanned
    PRIMARY KEY (queue_id, group_name)
) WITH (fillfactor = 50);

-- Partitions in which a group may have unfinished messages. A partition can have several rows.
CREATE TABLE unfinished_partitions (
    queue_id     bigint NOT NULL,
    group_name   text COLLATE "C" NOT NULL,
    -- Nothing can be delivered before this time. It is -infinity unless the partition only waits for
    -- a delay, so that a clock that goes back hides no other work.
    due_at       timestamptz NOT NULL,
    partition_id bigint NOT NULL,
    -- 0 if checkpoint_advance_1 wrote the row. A trigger writes its transaction's id, so it neither
    -- waits for that function nor relies on a row that the function is about to delete.
    xact         bigint NOT NULL,
    PRIMARY KEY (queue_id, group_name, due_at, partition_id, xact)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0.02);

-- Older releases delete no row of unfinished_partitions. While only they run, this deletes all
-- checkpoints and some rows, once per transaction. It returns true if the transaction then needs no
-- row: the lock keeps checkpoint_advance_1 out until the commit, and a new checkpoint checks all
-- partitions. The lock alone makes that safe, so a wrong guess about the brokers only costs a scan.
CREATE FUNCTION abandon_checkpoints() RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF current_setting('queen.checkpoints_abandoned', true) = 'on' THEN
        RETURN true;
    END IF;
    -- At a higher isolation level, the deletion could miss a checkpoint.
    IF current_setting('transaction_isolation') <> 'read committed' OR EXISTS (
        SELECT FROM brokers b WHERE b.heartbeat_at > clock_timestamp() - interval '1 minute' AND broker_feature_level(b.functions) >= 5
    ) THEN
        RETURN false;
    END IF;
    IF NOT pg_try_advisory_xact_lock(hashtextextended('checkpoints', hashtext(current_schema())::bigint + 2)) THEN
        RETURN false;
    END IF;
    DELETE FROM group_checkpoints;
    DELETE FROM unfinished_partitions u WHERE u.ctid = ANY (ARRAY(SELECT x.ctid FROM unfinished_partitions x LIMIT 10000));
    PERFORM set_config('queen.checkpoints_abandoned', 'on', true);
    RETURN true;
END
$$;

-- Records a change that can give a group work without an append.
CREATE FUNCTION record_unfinished() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF current_setting('queen.feature_level', true) IN ('3', '4') THEN  -- releases 0.2.0 and 0.3.0
        IF abandon_checkpoints() THEN
            RETURN NULL;
        END IF;
    END IF;
    INSERT INTO unfinished_partitions (queue_id, group_name, due_at, partition_id, xact)
    SELECT p.queue_id, COALESCE(NEW.group_name, OLD.group_name), '-infinity', p.id, pg_current_xact_id()::text::bigint
      FROM log_partitions p
     WHERE p.id = COALESCE(NEW.partition_id, OLD.partition_id) AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id)
        ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

-- A claim creates its cursor where the subscription has already placed the group, and sets delivery_as_of.
CREATE TRIGGER record_new_cursor AFTER INSERT ON cursors
    FOR EACH ROW WHEN (NEW.delivery_as_of IS NULL) EXECUTE FUNCTION record_unfinished();
CREATE TRIGGER record_moved_cursor AFTER UPDATE OF next_offset, not_before ON cursors
    FOR EACH ROW WHEN (NEW.next_offset < OLD.next_offset OR OLD.not_before > clock_timestamp() AND (NEW.not_before >= OLD.not_before) IS NOT TRUE)
    EXECUTE FUNCTION record_unfinished();
CREATE TRIGGER record_deleted_cursor AFTER DELETE ON cursors
    FOR EACH ROW EXECUTE FUNCTION record_unfinished();

-- A pop that places a group in a partition holds a shared lock on the subscription. A new start
-- waits for those pops, so that the next checkpoint sees where they have placed the group.
CREATE FUNCTION await_first_pops() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM FROM subscriptions b WHERE b.queue_id = OLD.queue_id AND b.group_name = OLD.group_name FOR UPDATE;
    RETURN NEW;
END
$$;

CREATE TRIGGER await_first_pops BEFORE UPDATE ON subscriptions
    FOR EACH ROW EXECUTE FUNCTION await_first_pops();
