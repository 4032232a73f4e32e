-- The queue option workerGroups.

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

-- The groups that run the queue's jobs. Read it through awaited_workers.
ALTER TABLE queues ADD COLUMN worker_groups text[] COLLATE "C" NOT NULL DEFAULT '{}';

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
