-- The version, the protocol and the leased partitions of a subscription.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE subscriptions IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Read it through basis_version_1. It changes with created_at and kind, and with nothing else.
ALTER TABLE subscriptions ADD COLUMN version xid;
ALTER TABLE subscriptions ALTER version SET DEFAULT pg_current_xact_id()::xid;
-- Who began to consume last: 'http' or 'kafka'. It is 'none' for an ordered group that a seek has created.
-- Read it through group_protocol_1.
ALTER TABLE subscriptions ADD COLUMN protocol text NOT NULL DEFAULT 'http';

-- Release 0.4.0 takes the row's xmin for the version. Starting from that value keeps its checkpoints and
-- counts valid. Both releases share them until a pause or a new protocol changes only the xmin.
CREATE FUNCTION set_subscription_version() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    NEW.version := CASE WHEN (NEW.created_at, NEW.kind) = (OLD.created_at, OLD.kind) THEN COALESCE(OLD.version, OLD.xmin)
                        ELSE pg_current_xact_id()::xid END;
    RETURN NEW;
END
$$;

CREATE TRIGGER set_subscription_version BEFORE UPDATE ON subscriptions FOR EACH ROW EXECUTE FUNCTION set_subscription_version();

-- This table replaces lease_limits.partitions, and counts while that is null. One row is live. The version is
-- part of the key, so a descending scan finds that row first.
CREATE TABLE leased_partitions (
    queue_id   bigint NOT NULL,
    group_name text COLLATE "C" NOT NULL,
    version    bigint NOT NULL,
    partitions bigint[] NOT NULL,
    PRIMARY KEY (queue_id, group_name, version)
);

CREATE OR REPLACE FUNCTION delete_lease_limits() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM lease_limits x WHERE x.queue_id = OLD.id;
    DELETE FROM leased_partitions x WHERE x.queue_id = OLD.id;
    RETURN NULL;
END
$$;

CREATE FUNCTION delete_leased_partitions() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM leased_partitions l WHERE l.ctid = ANY (ARRAY(
        SELECT x.ctid FROM leased_partitions x WHERE x.queue_id = OLD.queue_id AND x.group_name = OLD.group_name FOR UPDATE SKIP LOCKED));
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_leased_partitions AFTER DELETE ON subscriptions FOR EACH ROW EXECUTE FUNCTION delete_leased_partitions();
