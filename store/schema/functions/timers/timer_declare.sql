-- timer_declare stores a repeating timer, and returns its entry in the result of timers_apply.
--
-- p_timer has the message, its id and the rule. The first time is p_delay from now for an interval, and otherwise the first of
-- p_times that is still ahead. A broker computes those, because SQL cannot read a cron expression.
--
-- An identical timer is left alone, so that frequent declarations cannot keep it from firing. Its status is
-- unchanged, and hi and lo are its message id. Any other timer gets the new message id, which voids a firing
-- that has read the old row. It keeps its time if its rule is the same, or if it is due.
--
-- Locks: the timer, unless it is unchanged. Index: timers_pkey.
CREATE FUNCTION timer_declare(p_timer timers, p_delay interval, p_times timestamptz[]) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_old    record;
    v_status text;
    v_now    timestamptz;
    v_at     timestamptz;
BEGIN
    SELECT t.deliver_at, t.id_hi, t.id_lo INTO v_old FROM timers t
     WHERE t.queue = p_timer.queue AND t.timer_key = p_timer.timer_key
       AND (t.repeat_rule, t.partition, t.txn, t.payload, t.record_key, t.headers) IS NOT DISTINCT FROM
           (p_timer.repeat_rule, p_timer.partition, p_timer.txn, p_timer.payload, p_timer.record_key, p_timer.headers);
    IF FOUND THEN
        RETURN jsonb_build_object('status', 'unchanged', 'deliver', (extract(epoch FROM v_old.deliver_at) * 1000000)::bigint,
                                  'hi', v_old.id_hi, 'lo', v_old.id_lo);
    END IF;

    -- Reserve the key. Otherwise a concurrent first declaration could fire before this one replaces it.
    LOOP
        SELECT t.deliver_at, t.repeat_rule, t.fired_at INTO v_old FROM timers t
         WHERE t.queue = p_timer.queue AND t.timer_key = p_timer.timer_key FOR UPDATE;
        v_status := CASE WHEN FOUND THEN 'rescheduled' ELSE 'scheduled' END;
        EXIT WHEN FOUND;
        INSERT INTO timers (queue, timer_key, txn, id_hi, id_lo, deliver_at, due_at)
        VALUES (p_timer.queue, p_timer.timer_key, '', 0, 0, 'infinity', 'infinity') ON CONFLICT DO NOTHING;
        EXIT WHEN FOUND;
    END LOOP;

    v_now := clock_timestamp();
    IF v_old.repeat_rule = p_timer.repeat_rule OR v_old.repeat_rule IS NOT NULL AND v_old.deliver_at <= v_now THEN
        v_at := v_old.deliver_at;
    ELSIF p_times IS NULL THEN
        v_at := date_trunc('milliseconds', v_now) + p_delay;
    ELSE
        v_at := (SELECT min(x.at) FROM unnest(p_times) x(at) WHERE x.at > GREATEST(v_now, v_old.fired_at));
    END IF;
    IF v_at IS NULL THEN
        RAISE EXCEPTION 'the call took so long that the first times of timer % have passed', to_json(p_timer.timer_key);
    END IF;
    PERFORM timer_put(p_timer.queue, p_timer.timer_key, p_timer.partition, p_timer.txn, p_timer.payload, p_timer.record_key,
                      p_timer.headers, p_timer.id_hi, p_timer.id_lo, v_at);
    UPDATE timers t SET repeat_rule = p_timer.repeat_rule WHERE t.queue = p_timer.queue AND t.timer_key = p_timer.timer_key;
    RETURN jsonb_build_object('status', v_status, 'deliver', (extract(epoch FROM v_at) * 1000000)::bigint);
END
$$;
