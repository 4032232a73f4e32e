-- Feature level 8: replays to ordered groups.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE log_partitions, log_segments IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE OR REPLACE TRIGGER refuse_outdated_broker BEFORE UPDATE OF start_offset ON log_partitions
    FOR EACH STATEMENT WHEN (current_setting('queen.feature_level', true) IS DISTINCT FROM '8')
    EXECUTE FUNCTION refuse_outdated_broker();
CREATE OR REPLACE TRIGGER refuse_outdated_broker BEFORE INSERT OR UPDATE OR DELETE ON log_segments
    FOR EACH STATEMENT WHEN (current_setting('queen.feature_level', true) IS DISTINCT FROM '8')
    EXECUTE FUNCTION refuse_outdated_broker();
