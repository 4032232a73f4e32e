-- The trigger for log_broker_beats.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE cluster IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE TRIGGER log_broker_beats AFTER UPDATE OF registrations ON cluster
    FOR EACH ROW WHEN (current_setting('queen.feature_level', true) = '7')
    EXECUTE FUNCTION log_broker_beats();
