-- A queue remembers its declaration, and whether somebody has chosen onLastFailure.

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

-- The last declared value of each setting, as text. A declaration applies only the settings whose value differs from it.
-- The key "*" marks a queue whose earlier declarations are unknown.
ALTER TABLE queues ADD COLUMN declared jsonb NOT NULL DEFAULT '{"*": "unknown"}';
ALTER TABLE queues ALTER COLUMN declared SET DEFAULT '{}';
-- Somebody has set hold_failed, so it no longer follows the order.
ALTER TABLE queues ADD COLUMN hold_chosen boolean NOT NULL DEFAULT false;
UPDATE queues SET hold_chosen = true WHERE hold_failed;

-- A running broker's cached plans have the old columns of the functions that return such rows. This changes nothing
-- else, but makes PostgreSQL plan their callers again.
DO $$
DECLARE
    f record;
BEGIN
    FOR f IN SELECT p.oid::regprocedure AS name, p.procost FROM pg_proc p
              WHERE p.prorettype = 'queues'::regtype AND pg_has_role(p.proowner, 'USAGE')
    LOOP
        EXECUTE format('ALTER FUNCTION %s COST %s', f.name, f.procost);
    END LOOP;
END
$$;
