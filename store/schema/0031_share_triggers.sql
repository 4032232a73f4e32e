-- The triggers on share_progress for the retention lock, for checkpoints and for feature level 5.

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

CREATE TRIGGER hold_retention AFTER UPDATE OF reset_id ON share_progress
    FOR EACH ROW WHEN (NEW.reset_id <> OLD.reset_id) EXECUTE FUNCTION hold_retention();

-- A partition with ranges is due at all times, so an ordinary failure needs no row.
CREATE TRIGGER record_moved_progress AFTER UPDATE OF reset_id, retry_at ON share_progress
    FOR EACH ROW WHEN (NEW.reset_id <> OLD.reset_id OR OLD.unfinished = 0 AND NEW.retry_at < COALESCE(OLD.retry_at, 'infinity'))
    EXECUTE FUNCTION record_unfinished();
CREATE TRIGGER record_deleted_progress AFTER DELETE ON share_progress
    FOR EACH ROW EXECUTE FUNCTION record_unfinished();

CREATE OR REPLACE TRIGGER refuse_outdated_broker BEFORE UPDATE ON share_progress
    FOR EACH STATEMENT WHEN (current_setting('queen.feature_level', true) IS DISTINCT FROM '5')
    EXECUTE FUNCTION refuse_outdated_broker();
