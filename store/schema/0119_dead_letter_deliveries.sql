-- A dead letter stores how often its message was delivered. The previous release stores no such count. The reason of its
-- letters cannot supply one, because a consumer may have chosen that text.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE dead_letters IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE dead_letters ADD COLUMN deliveries bigint;  -- null in a letter of 0.8.0 or older
