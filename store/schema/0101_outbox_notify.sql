-- A transaction that has pushed from SQL wakes the broker when it commits. PostgreSQL serializes the commits that
-- notify, so only one at a time does, and none while the broker polls under load. The poll finds the rest.
--
-- Two advisory locks decide that. Their first key is the oid of outbox_pending, and nobody waits for them:
--   1  the commit that notifies holds it
--   2  a broker holds it while it wants no notifications

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE outbox_pending IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Returns true for a transaction's first row in the outbox p_table, if its commit should try to notify.
CREATE FUNCTION outbox_notify_due(p_table oid) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    c_muted CONSTANT integer := 2;
    v_seen  text := current_setting('queen.outbox_written', true);
BEGIN
    -- A transaction that has notified cannot be prepared.
    IF v_seen = p_table::text OR current_setting('max_prepared_transactions') <> '0' THEN
        RETURN false;
    END IF;
    v_seen := set_config('queen.outbox_written', p_table::text, true);
    -- Release the lock in the same expression, so that overlapping transactions cannot keep the broker from taking it.
    IF NOT (pg_try_advisory_lock_shared(p_table::integer, c_muted) AND pg_advisory_unlock_shared(p_table::integer, c_muted)) THEN
        RETURN false;
    END IF;
    -- A maintenance command such as REFRESH cannot defer a trigger. It shows by refusing CLOSE, as in push_maintenance_check.
    BEGIN
        EXECUTE 'CLOSE "no cursor of Queen has this name"';
    EXCEPTION WHEN invalid_cursor_name OR insufficient_privilege THEN
        RETURN SQLSTATE <> '42501';
    END;
END
$$;

-- A commit that notifies waits for those of other programs that do. That must neither run into its lock timeout, nor
-- make it wait for a disk or standby that it has chosen not to wait for.
--
-- A listener that does not read keeps PostgreSQL from emptying its queue of notifications, and a full queue would
-- fail the commit. So this stops at a thousandth of it. It runs as the application's role, which may lack a function.
CREATE FUNCTION outbox_notify() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    c_notifying CONSTANT integer := 1;
BEGIN
    IF current_setting('lock_timeout') <> '0' OR current_setting('synchronous_commit') IN ('off', 'local') THEN
        RETURN NULL;
    END IF;
    IF pg_try_advisory_xact_lock(TG_RELID::integer, c_notifying) AND pg_notification_queue_usage() < 0.001 THEN
        PERFORM pg_notify('queen_outbox_' || TG_RELID::text, '');
    END IF;
    RETURN NULL;
EXCEPTION WHEN insufficient_privilege OR feature_not_supported THEN
    RETURN NULL;
END
$$;

-- It is deferred, so that a long transaction, or one that rolls back, keeps no other from notifying.
CREATE CONSTRAINT TRIGGER notify_broker AFTER INSERT ON outbox_pending DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (outbox_notify_due(NEW.tableoid)) EXECUTE FUNCTION outbox_notify();
