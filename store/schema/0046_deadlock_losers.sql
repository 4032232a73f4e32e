-- lost is set in one of a transaction's rows before its producer is told of a deadlock, so that
-- every broker refuses its other waiting batches for the same reason.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE transaction_waits IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE transaction_waits ADD COLUMN lost boolean NOT NULL DEFAULT false;
