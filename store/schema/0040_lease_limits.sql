-- A limit on each group's leased messages, which needs feature level 5.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE queues IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- A row for each group of a queue with max_leased. Its lock orders the group's new leases.
CREATE TABLE lease_limits (
    queue_id   bigint NOT NULL,
    group_name text COLLATE "C" NOT NULL,
    partitions bigint[],  -- they hold all of the group's leases; null until these have been searched for
    PRIMARY KEY (queue_id, group_name)
) WITH (fillfactor = 50);

ALTER TABLE queues ADD COLUMN max_leased integer NOT NULL DEFAULT 0;

CREATE FUNCTION delete_lease_limits() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM lease_limits x WHERE x.queue_id = OLD.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_lease_limits AFTER DELETE ON queues FOR EACH ROW EXECUTE FUNCTION delete_lease_limits();
-- Leases are not recorded without a limit, so the rows from an earlier one are incomplete.
CREATE TRIGGER restart_lease_limits AFTER UPDATE OF max_leased ON queues
    FOR EACH ROW WHEN (OLD.max_leased = 0 AND NEW.max_leased > 0) EXECUTE FUNCTION delete_lease_limits();
