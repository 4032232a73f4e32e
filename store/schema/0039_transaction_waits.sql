-- A transaction that has ended waits for no id. Its end holds all its partitions, so no append adds a row meanwhile.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE transactional_ids IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE FUNCTION delete_transaction_waits() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM transaction_waits w WHERE w.producer_id = OLD.producer_id AND w.serial = OLD.serial;
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_transaction_waits AFTER UPDATE OF state ON transactional_ids
    FOR EACH ROW WHEN (OLD.state = 'Ongoing' AND NEW.state <> 'Ongoing') EXECUTE FUNCTION delete_transaction_waits();
