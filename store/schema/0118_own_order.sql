-- A group follows its queue's order, unless its consumers have asked for one.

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

-- A pop has stated the group's order since its last conversion.
ALTER TABLE subscriptions ADD COLUMN own_order boolean NOT NULL DEFAULT false;
UPDATE subscriptions b SET own_order = true
 WHERE b.key_order AND b.kind = 'unordered' AND NOT (SELECT q.key_order FROM queues q WHERE q.id = b.queue_id);

-- A new group with record locks keeps order by key if its queue does. A share group's config queen.order comes first.
CREATE OR REPLACE FUNCTION set_default_order() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    NEW.key_order := COALESCE((SELECT c.configs ->> 'queen.order' = 'key' FROM group_configs c WHERE NEW.kind = 'share' AND c.group_name = NEW.group_name),
                              (SELECT q.key_order FROM queues q WHERE q.id = NEW.queue_id), false);
    RETURN NEW;
END
$$;

-- A running broker's cached plans have the old columns of the functions that return such rows. This changes nothing
-- else, but makes PostgreSQL plan their callers again.
DO $$
DECLARE
    f record;
BEGIN
    FOR f IN SELECT p.oid::regprocedure AS name, p.procost FROM pg_proc p
              WHERE p.prorettype = 'subscriptions'::regtype AND pg_has_role(p.proowner, 'USAGE')
    LOOP
        EXECUTE format('ALTER FUNCTION %s COST %s', f.name, f.procost);
    END LOOP;
END
$$;
