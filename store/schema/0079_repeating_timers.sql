-- Timers that repeat. They need feature level 7. See docs/timers.md.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE timers IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE timers
    ADD COLUMN repeat_rule jsonb,  -- a recurrence.Rule. With one, an empty txn gives each occurrence an id of its own
    ADD COLUMN fired_at    timestamptz;  -- when a repeating timer last fired

-- The feature level keeps an older broker from appending. But one that was frozen could still delete a timer whose
-- id is a duplicate, because that appends nothing.
CREATE TRIGGER keep_repeating AFTER DELETE ON timers
    FOR EACH ROW WHEN (OLD.repeat_rule IS NOT NULL) EXECUTE FUNCTION refuse_outdated_broker();

-- Inserts or replaces a timer that fires once, for brokers and for SQL clients. A past p_at is due at once.
-- Setting timer_key makes the update take the strongest row lock, which the brokers' poll skips.
CREATE OR REPLACE FUNCTION timer_put(p_queue text, p_key text, p_partition text, p_txn bytea, p_payload bytea, p_record_key bytea,
                                     p_headers bytea[], p_hi bigint, p_lo bigint, p_at timestamptz) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_due   timestamptz := GREATEST(p_at, clock_timestamp());
    v_keyed boolean := p_record_key IS NOT NULL OR p_headers IS NOT NULL;
BEGIN
    INSERT INTO timers (queue, timer_key, partition, txn, payload, record_key, headers, id_hi, id_lo, deliver_at, due_at, keyed_due_at)
    VALUES (p_queue, p_key, p_partition, p_txn, p_payload, p_record_key, p_headers, p_hi, p_lo, p_at,
            CASE WHEN v_keyed THEN '-infinity' ELSE v_due END, CASE WHEN v_keyed THEN v_due END)
    ON CONFLICT (queue, timer_key) DO UPDATE
       SET timer_key = excluded.timer_key, partition = excluded.partition, txn = excluded.txn, payload = excluded.payload,
           record_key = excluded.record_key, headers = excluded.headers, id_hi = excluded.id_hi, id_lo = excluded.id_lo,
           deliver_at = excluded.deliver_at, due_at = excluded.due_at, keyed_due_at = excluded.keyed_due_at,
           attempts = 0, last_error = NULL, repeat_rule = NULL;
END
$$;
