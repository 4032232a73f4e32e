-- Counts of expired leases, groups that wait for their queues, the lock that orders retention
-- against the changes that need older messages, and stalled mirrors.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE queues, subscriptions, cursors, mirrors IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- A group that has asked for new messages only, from queues that may not exist yet. It starts at
-- since in those queues, so it gets their first messages.
CREATE TABLE pending_subscriptions (
    group_name text COLLATE "C" NOT NULL,
    queue_name text COLLATE "C" NOT NULL,  -- empty: all queues with the labels
    namespace  text COLLATE "C" NOT NULL,
    task       text COLLATE "C" NOT NULL,
    since      timestamptz NOT NULL,
    renew_at   timestamptz NOT NULL,       -- a pop after this time moves expires_at
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (group_name, queue_name, namespace, task)
);
CREATE INDEX pending_subscriptions_expiry ON pending_subscriptions (expires_at);

-- When a group was last deleted from a queue. A request for new messages may be older than that, if
-- it waited or is in pending_subscriptions. The group must not get its completed messages again.
CREATE TABLE deleted_subscriptions (
    group_name text COLLATE "C" NOT NULL,
    queue_id   bigint NOT NULL,
    deleted_at timestamptz NOT NULL,
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (group_name, queue_id)
);
CREATE INDEX deleted_subscriptions_expiry ON deleted_subscriptions (expires_at);

-- The key of a queue's retention lock. Retention holds this advisory lock exclusively from its last
-- check to its commit. It never waits for the lock or while it holds it, so other calls may take it
-- at any point. Queues share 64 keys, which limits the locks of one transaction.
CREATE FUNCTION retention_lock_key(p_queue bigint) RETURNS bigint
LANGUAGE sql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
RETURN hashtextextended((p_queue % 64)::text, hashtext(current_schema())::bigint + 1);

-- A change that makes older messages needed takes the retention lock, shared. Retention therefore
-- either sees the change, or has raised the log start before the change commits.
CREATE FUNCTION hold_retention() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue bigint;
BEGIN
    IF TG_TABLE_NAME = 'queues' THEN
        v_queue := NEW.id;
    ELSIF TG_TABLE_NAME = 'subscriptions' THEN
        v_queue := NEW.queue_id;
    ELSE
        SELECT p.queue_id INTO v_queue FROM log_partitions p WHERE p.id = NEW.partition_id;
    END IF;
    PERFORM pg_advisory_xact_lock_shared(retention_lock_key(v_queue));
    RETURN NULL;
END
$$;

CREATE TRIGGER hold_retention AFTER UPDATE OF retention_ms, retention_bytes, retention_groups,
    delete_completed, retention_disabled, cleanup_delete ON queues
    FOR EACH ROW EXECUTE FUNCTION hold_retention();
CREATE TRIGGER hold_retention AFTER INSERT OR UPDATE ON subscriptions
    FOR EACH ROW EXECUTE FUNCTION hold_retention();

ALTER TABLE cursors
    -- The last offset of each lease that has expired since a consumer last returned a message. It is
    -- valid only while delivery_as_of equals committed_at.
    ADD COLUMN expired_to bigint[] NOT NULL DEFAULT '{}';

CREATE TRIGGER hold_retention AFTER UPDATE OF next_offset ON cursors
    FOR EACH ROW WHEN (NEW.next_offset < OLD.next_offset) EXECUTE FUNCTION hold_retention();
-- A claim creates its cursor where retention has already placed the group, and a seek takes the lock itself.
CREATE TRIGGER hold_retention_for_first_commit AFTER INSERT ON cursors
    FOR EACH ROW WHEN (NEW.kafka) EXECUTE FUNCTION hold_retention();

-- Why the last report of a mirror is out of date, although the mirror runs, and when it last said so.
ALTER TABLE mirrors ADD COLUMN stalled text NOT NULL DEFAULT '', ADD COLUMN stalled_at timestamptz;
