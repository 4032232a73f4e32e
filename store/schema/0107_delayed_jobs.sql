-- A timer whose key starts with queen-job: is a delayed push. While it is pending, another such push is a duplicate.
-- If that replaced the timer, it would change the job's payload, and repeated pushes could put the job off for ever.

-- Inserts or replaces a timer, for brokers and for SQL clients. A past p_at is due at once.
-- Setting timer_key makes the update take the strongest row lock, which the brokers' poll skips.
-- A pending delayed job is neither replaced nor locked, so a duplicate in an open transaction does not hold it up.
CREATE OR REPLACE FUNCTION timer_put(p_queue text, p_key text, p_partition text, p_txn bytea, p_payload bytea, p_record_key bytea,
                                     p_headers bytea[], p_hi bigint, p_lo bigint, p_at timestamptz) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_due       timestamptz := GREATEST(p_at, clock_timestamp());
    v_keyed_due timestamptz;
BEGIN
    IF p_record_key IS NOT NULL OR p_headers IS NOT NULL THEN
        v_keyed_due := v_due;
        v_due := '-infinity';
    END IF;
    IF p_key COLLATE "C" ^@ 'queen-job:' AND p_txn <> '' THEN  -- an empty p_txn marks a repeating timer
        INSERT INTO timers (queue, timer_key, partition, txn, payload, record_key, headers, id_hi, id_lo, deliver_at, due_at, keyed_due_at)
        VALUES (p_queue, p_key, p_partition, p_txn, p_payload, p_record_key, p_headers, p_hi, p_lo, p_at, v_due, v_keyed_due)
        ON CONFLICT (queue, timer_key) DO NOTHING;
        RETURN;
    END IF;
    INSERT INTO timers (queue, timer_key, partition, txn, payload, record_key, headers, id_hi, id_lo, deliver_at, due_at, keyed_due_at)
    VALUES (p_queue, p_key, p_partition, p_txn, p_payload, p_record_key, p_headers, p_hi, p_lo, p_at, v_due, v_keyed_due)
    ON CONFLICT (queue, timer_key) DO UPDATE
       SET timer_key = excluded.timer_key, partition = excluded.partition, txn = excluded.txn, payload = excluded.payload,
           record_key = excluded.record_key, headers = excluded.headers, id_hi = excluded.id_hi, id_lo = excluded.id_lo,
           deliver_at = excluded.deliver_at, due_at = excluded.due_at, keyed_due_at = excluded.keyed_due_at,
           attempts = 0, last_error = NULL;
END
$$;
