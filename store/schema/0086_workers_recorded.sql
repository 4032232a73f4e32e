-- Marks the queues whose workers the next migration records.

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

-- An upgrade has filled worker_groups, and nobody has changed them since. So delete_completed still waits for all readers.
ALTER TABLE queues ADD COLUMN workers_recorded boolean NOT NULL DEFAULT false;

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
