-- Drops what only served the brokers of 0.7.0, which can no longer run.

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

DROP TRIGGER log_broker_beats ON cluster;
DROP FUNCTION log_broker_beats;
