-- timer_declare stores a repeating timer, and returns its entry in the result of timers_apply. README.md describes the row.
--
-- p_txn is the id that all occurrences share, or null. The first time is p_delay from now for an interval, and otherwise
-- the first of p_times that is still ahead. A broker computes those, because SQL cannot read a cron expression.
--
-- An identical timer is left alone, so that frequent declarations cannot keep it from firing. Its status is
-- unchanged, and hi and lo are its message id. Any other timer gets the message id p_hi, p_lo, which voids a firing
-- that has read the old row. It keeps its time if its rule is the same, or if it is due.
-- Another author only replaces the stored one, because the processes of an application differ in their addresses.
--
-- Locks: the timer, unless it is unchanged and has the same author. Index: timers_pkey.
CREATE FUNCTION timer_declare(
    p_queue      text,
    p_key        text,
    p_partition  text,
    p_txn        bytea,
    p_payload    bytea,
    p_record_key bytea,
    p_headers    bytea[],
    p_hi         bigint,
    p_lo         bigint,
    p_rule       bytea,
    p_delay      interval,
    p_times      timestamptz[],
    p_author     bytea
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_author CONSTANT bytea[] := array_remove(ARRAY[p_author], NULL);
    v_last   CONSTANT integer := 3 + COALESCE(cardinality(p_headers), 0);  -- the index of the element before the author
    v_old    record;
    v_status text;
    v_now    timestamptz;
    v_at     timestamptz;
    v_same   boolean;
BEGIN
    SELECT t.deliver_at, t.id_hi, t.id_lo, t.headers[v_last + 1:] AS author INTO v_old FROM timers t
     WHERE t.queue = p_queue AND t.timer_key = p_key AND t.txn = '' AND cardinality(t.headers) <= v_last + 1
       AND (t.headers[1], t.headers[2], t.headers[4:v_last], t.partition, t.payload, t.record_key)
           IS NOT DISTINCT FROM (p_rule, p_txn, COALESCE(p_headers, '{}'), p_partition, p_payload, p_record_key);
    v_same := FOUND;
    IF v_same AND v_old.author <> v_author THEN
        UPDATE timers t SET headers = t.headers[:v_last] || v_author
         WHERE t.queue = p_queue AND t.timer_key = p_key AND t.id_hi = v_old.id_hi AND t.id_lo = v_old.id_lo;
        v_same := FOUND;  -- if it has just fired or changed, it is replaced below
    END IF;
    IF v_same THEN
        RETURN jsonb_build_object('status', 'unchanged', 'deliver', (extract(epoch FROM v_old.deliver_at) * 1000000)::bigint,
                                  'hi', v_old.id_hi, 'lo', v_old.id_lo);
    END IF;

    -- Lock the row, or reserve its key. Otherwise this call could move the time that a concurrent first declaration has set.
    LOOP
        SELECT t.deliver_at, CASE WHEN t.txn = '' THEN t.headers[1] END AS rule, CASE WHEN t.txn = '' THEN t.headers[3] END AS fired
          INTO v_old FROM timers t WHERE t.queue = p_queue AND t.timer_key = p_key FOR UPDATE;
        v_status := CASE WHEN FOUND THEN 'rescheduled' ELSE 'scheduled' END;
        EXIT WHEN FOUND;
        INSERT INTO timers (queue, timer_key, txn, id_hi, id_lo, deliver_at, due_at)
        VALUES (p_queue, p_key, '', 0, 0, 'infinity', 'infinity') ON CONFLICT DO NOTHING;
        EXIT WHEN FOUND;
    END LOOP;

    v_now := clock_timestamp();
    IF v_old.rule = p_rule OR v_old.rule IS NOT NULL AND v_old.deliver_at <= v_now THEN
        v_at := v_old.deliver_at;
    ELSIF p_times IS NULL THEN
        v_at := date_trunc('milliseconds', v_now) + p_delay;
    ELSE
        v_at := (SELECT min(x.at) FROM unnest(p_times) x(at) WHERE x.at > GREATEST(v_now, to_timestamp(encode(v_old.fired, 'escape')::float8)));
    END IF;
    IF v_at IS NULL THEN
        RAISE EXCEPTION 'the call took so long that the first times of timer % have passed', to_json(p_key);
    END IF;
    PERFORM timer_put(p_queue, p_key, p_partition, '', p_payload, p_record_key, ARRAY[p_rule, p_txn, v_old.fired] || p_headers || v_author, p_hi, p_lo, v_at);
    RETURN jsonb_build_object('status', v_status, 'deliver', (extract(epoch FROM v_at) * 1000000)::bigint);
END
$$;
