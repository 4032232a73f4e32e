-- Feature level 8 for record locks.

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

CREATE OR REPLACE TRIGGER refuse_outdated_broker BEFORE UPDATE ON share_progress
    FOR EACH STATEMENT WHEN (current_setting('queen.feature_level', true) IS DISTINCT FROM '8')
    EXECUTE FUNCTION refuse_outdated_broker();
