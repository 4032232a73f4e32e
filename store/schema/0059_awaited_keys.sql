-- The keys whose next record must be woken.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE share_progress IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Null, or keys in share_ranges. It has each one for which a record waits in share_retries. See share_save_2.
ALTER TABLE share_progress ADD COLUMN awaited_keys bigint[];
ALTER TABLE share_progress ALTER COLUMN awaited_keys SET STORAGE EXTERNAL;

CREATE OR REPLACE TRIGGER refuse_outdated_broker BEFORE UPDATE ON share_progress
    FOR EACH STATEMENT WHEN (current_setting('queen.feature_level', true) IS DISTINCT FROM '6')
    EXECUTE FUNCTION refuse_outdated_broker();
