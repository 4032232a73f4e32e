-- A timer whose key starts with queen-job: or queen-job# is a delayed push. While it is pending, another push of its id is a
-- duplicate. If that replaced the timer, it would change the job's payload, and repeated pushes could put the job off for ever.

-- Inserts or replaces a timer, for brokers and for SQL clients, but keeps a pending delayed job. A past p_at is due at once.
-- Setting timer_key makes the update take the strongest row lock, which the brokers' poll skips.
CREATE OR REPLACE FUNCTION timer_put(p_queue text, p_key text, p_partition text, p_txn bytea, p_payload bytea, p_record_key bytea,
                                     p_headers bytea[], p_hi bigint, p_lo bigint, p_at timestamptz) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_due   timestamptz := GREATEST(p_at, clock_timestamp());
    v_keyed boolean := p_record_key IS NOT NULL OR p_headers IS NOT NULL;
    -- An empty p_txn marks a repeating timer.
    v_job   boolean := left(p_key, 10) COLLATE "C" IN ('queen-job:', 'queen-job#') AND p_txn <> '';
BEGIN
    INSERT INTO timers (queue, timer_key, partition, txn, payload, record_key, headers, id_hi, id_lo, deliver_at, due_at, keyed_due_at)
    VALUES (p_queue, p_key, p_partition, p_txn, p_payload, p_record_key, p_headers, p_hi, p_lo, p_at,
            CASE WHEN v_keyed THEN '-infinity' ELSE v_due END, CASE WHEN v_keyed THEN v_due END)
    ON CONFLICT (queue, timer_key) DO UPDATE
       SET timer_key = excluded.timer_key, partition = excluded.partition, txn = excluded.txn, payload = excluded.payload,
           record_key = excluded.record_key, headers = excluded.headers, id_hi = excluded.id_hi, id_lo = excluded.id_lo,
           deliver_at = excluded.deliver_at, due_at = excluded.due_at, keyed_due_at = excluded.keyed_due_at,
           attempts = 0, last_error = NULL
     WHERE NOT (v_job AND timers.txn = excluded.txn);
END
$$;
