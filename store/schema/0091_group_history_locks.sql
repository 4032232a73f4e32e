-- The triggers of the previous migration, for record locks.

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

CREATE TRIGGER update_outcome_ranges_on_move AFTER UPDATE OF reset_id ON share_progress
    FOR EACH ROW WHEN (NEW.reset_id <> OLD.reset_id)
    EXECUTE FUNCTION update_outcome_ranges();
CREATE TRIGGER update_outcome_ranges_on_delete AFTER DELETE ON share_progress
    FOR EACH ROW EXECUTE FUNCTION update_outcome_ranges();
CREATE TRIGGER void_earlier_receipts AFTER INSERT ON share_progress
    FOR EACH ROW EXECUTE FUNCTION void_earlier_receipts();
