-- timers_apply schedules and cancels timers.
--
-- p_ops is an array of store.TimerOp. Scheduling replaces a pending timer, with its attempts, unless timer_put keeps it.
-- A delayed job whose id will still be stored when it is due is unchanged too. timer_declare stores a repeating timer.
--
-- It returns one {"status", "deliver"} per operation, in order, with the time in microseconds.
-- The status is scheduled, rescheduled, unchanged, cancelled or absent. With unchanged, "hi" and "lo" are the pending timer's message id,
-- and "txn" is its transactionId if it fires once.
--
-- An application's transaction can hold a timer for a long time. So the wait for a lock is short.
-- After it, nothing is changed and the result is {"locked": n}, for operation n (from 0).
--
-- Locks: the timers, ascending by queue and key. Index: timers_pkey.
CREATE FUNCTION timers_apply(p_ops jsonb) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout TO '25ms'
AS $$
DECLARE
    v_results jsonb[] := array_fill(NULL::jsonb, ARRAY[jsonb_array_length(p_ops)]);
    o         record;
    v_n       integer := 1;
    v_status  text;
    v_headers bytea[];
    v_at      timestamptz;
    v_kept    record;
BEGIN
    FOR o IN SELECT e.n::integer AS n, x.*
               FROM jsonb_array_elements(p_ops) WITH ORDINALITY e(o, n)
              CROSS JOIN LATERAL jsonb_to_record(e.o) AS x(op text, queue text, key text, partition text, txn text, payload text,
                                                           record_key text, headers text[], hi bigint, lo bigint, delay bigint, at timestamptz,
                                                           repeat text, times timestamptz[], author text, stored_until timestamptz)
              ORDER BY x.queue COLLATE "C", x.key COLLATE "C", e.n
    LOOP
        v_n := o.n;
        v_headers := NULL;
        IF o.headers IS NOT NULL THEN
            v_headers := ARRAY(SELECT decode(h.field, 'base64') FROM unnest(o.headers) WITH ORDINALITY h(field, n) ORDER BY h.n);
        END IF;
        IF o.repeat IS NOT NULL THEN
            v_results[o.n] := timer_declare(o.queue, o.key, o.partition, decode(o.txn, 'base64'), decode(o.payload, 'base64'),
                                            decode(o.record_key, 'base64'), v_headers, o.hi, o.lo,
                                            decode(o.repeat, 'base64'), o.delay * interval '1 millisecond', o.times, decode(o.author, 'base64'));
            CONTINUE;
        ELSIF o.op = 'cancel' THEN
            LOOP  -- as in cancel_timer, for a timer that was cancelled and scheduled again during the wait
                DELETE FROM timers t WHERE t.queue = o.queue AND t.timer_key = o.key RETURNING t.deliver_at INTO v_at;
                EXIT WHEN FOUND;
                EXIT WHEN NOT EXISTS (SELECT FROM timers t WHERE t.queue = o.queue AND t.timer_key = o.key);
            END LOOP;
            v_status := CASE WHEN FOUND THEN 'cancelled' ELSE 'absent' END;
        ELSE
            PERFORM FROM timers t WHERE t.queue = o.queue AND t.timer_key = o.key FOR UPDATE;
            v_status := CASE WHEN FOUND THEN 'rescheduled' ELSE 'scheduled' END;
            IF FOUND AND o.stored_until IS NOT NULL THEN  -- a delayed job that would store nothing must not stand in for this one
                DELETE FROM timers t WHERE t.queue = o.queue AND t.timer_key = o.key AND t.deliver_at < o.stored_until;
            END IF;
            v_at := GREATEST(o.at, clock_timestamp() + o.delay * interval '1 millisecond');
            IF o.key COLLATE "C" ^@ 'queen-job:' AND v_at < o.stored_until THEN  -- a delayed job that is a duplicate is not stored
                v_results[o.n] := jsonb_build_object('status', 'unchanged', 'deliver', (extract(epoch FROM v_at) * 1000000)::bigint, 'hi', o.hi, 'lo', o.lo);
                CONTINUE;
            END IF;
            IF o.author IS NOT NULL THEN
                v_headers := v_headers || decode(o.author, 'base64');
            END IF;
            PERFORM timer_put(o.queue, o.key, o.partition, decode(o.txn, 'base64'), decode(o.payload, 'base64'),
                              decode(o.record_key, 'base64'), v_headers, o.hi, o.lo, v_at);
            SELECT t.deliver_at, t.id_hi, t.id_lo, t.txn INTO v_kept FROM timers t WHERE t.queue = o.queue AND t.timer_key = o.key;
            IF (v_kept.id_hi, v_kept.id_lo) <> (o.hi, o.lo) THEN
                v_results[o.n] := jsonb_build_object('status', 'unchanged', 'deliver', (extract(epoch FROM v_kept.deliver_at) * 1000000)::bigint,
                                                     'hi', v_kept.id_hi, 'lo', v_kept.id_lo, 'txn', encode(v_kept.txn, 'base64'));
                CONTINUE;
            END IF;
        END IF;
        v_results[o.n] := jsonb_build_object('status', v_status, 'deliver', (extract(epoch FROM v_at) * 1000000)::bigint);
    END LOOP;
    RETURN to_jsonb(v_results);
EXCEPTION WHEN lock_not_available THEN
    RETURN jsonb_build_object('locked', v_n - 1);
END
$$;
