-- Records what somebody has stated about a queue, so that defaults can give way without overriding a choice.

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

-- 'unstated' if a first use or a bare request created the queue, 'stated' once somebody has chosen its kind or an option,
-- and 'unknown' if an older release created it.
ALTER TABLE queues ADD COLUMN intent text NOT NULL DEFAULT 'unknown';
-- Nobody has set the retry delays, so setting one of them ends their default growth.
ALTER TABLE queues ADD COLUMN default_backoff boolean NOT NULL DEFAULT false;
-- Nobody has set max_deliveries. It follows retry_limit, and does not make the queue a job queue.
ALTER TABLE queues ADD COLUMN default_deliveries boolean NOT NULL DEFAULT false;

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
