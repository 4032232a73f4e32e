-- A filter can select jobs by the time of their latest failure. The previous release stores no such time.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE retries IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE retries ADD COLUMN failed_at timestamptz;  -- of the latest failure
ALTER TABLE cursor_replays ADD COLUMN failed_at timestamptz;  -- of the latest failure
