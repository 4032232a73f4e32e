-- The column of the previous migration, for record locks.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE share_ranges IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE share_ranges ADD COLUMN failed_at timestamptz;  -- of the latest failure or expired lock

-- Make running brokers plan the callers of the functions that return such rows again, as in 0057_key_order_options.sql.
DO $$
DECLARE
    f record;
BEGIN
    FOR f IN SELECT p.oid::regprocedure AS name, p.procost FROM pg_proc p
              WHERE p.prorettype = 'share_ranges'::regtype AND pg_has_role(p.proowner, 'USAGE')
    LOOP
        EXECUTE format('ALTER FUNCTION %s COST %s', f.name, f.procost);
    END LOOP;
END
$$;
