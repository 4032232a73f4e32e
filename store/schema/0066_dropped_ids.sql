-- The loser of a deadlock may go on without the records that it waited for. It must then never commit,
-- at a broker of any release.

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

ALTER TABLE transaction_waits ADD COLUMN dropped boolean NOT NULL DEFAULT false;  -- the transaction goes on without these ids

-- A transaction that has ended waits for no id. One that has dropped any can only abort.
CREATE OR REPLACE FUNCTION delete_transaction_waits() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_dropped boolean;
BEGIN
    FOR v_dropped IN DELETE FROM transaction_waits w WHERE w.producer_id = OLD.producer_id AND w.serial = OLD.serial RETURNING w.dropped LOOP
        IF v_dropped AND NEW.state = 'CompleteCommit' THEN
            -- The code is that of a group's wrong kind, which 0.5.0 reports as final. With a new code, its client would retry.
            RAISE EXCEPTION 'the transaction has lost a deadlock of ids, and must abort' USING ERRCODE = 'QG001', CONSTRAINT = 'no_dropped_ids';
        END IF;
    END LOOP;
    RETURN NULL;
END
$$;
