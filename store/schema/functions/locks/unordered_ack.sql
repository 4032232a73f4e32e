-- unordered_ack applies the acks of one lease of an unordered group in one partition. See ack_apply for the parameters and the
-- result's fields, which are JSON here. The status is c_lost, and nothing is written, unless the lease holds every offset that was
-- not canceled. lease_live is false if the acks may have made messages available: by returning them, or as share_acked reports.
--
-- Locks: that of share_lock, then rows of canceled_deliveries and replayed dead letters. The caller passes letters to
-- dead_letters_add. Indexes: the primary keys.
CREATE FUNCTION unordered_ack(
    p_group text, p_partition bigint, p_lease uuid, p_offsets bigint[], p_outcomes smallint[], p_reasons text[],
    p_delays bigint[], p_copies jsonb, p_consumer boolean, p_locks_max integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_completed CONSTANT smallint := 0;
    c_failed    CONSTANT smallint := 1;
    c_dead      CONSTANT smallint := 3;
    c_applied   CONSTANT integer := 0;
    c_lost      CONSTANT integer := 1;
    s         share_progress := share_lock(p_partition, p_group);
    v_queue   record;
    v_open    bigint[];
    v_implied bigint[];
    v_acks    jsonb;
    v_delayed jsonb;  -- [offset, the delay of its ack or null] of the messages that may have to wait
    v_letters jsonb;
    v_dead    bigint[];
    v_held    bigint[];
    v_canceled bigint[];
    v_live    boolean;
BEGIN
    SELECT q.id, q.retry_limit, q.hold_failed, q.retry_delay_ms > 0 OR q.retry_backoff > 1 AS delays, q.cumulative_ack AND p_consumer AS cumulative,
           ARRAY(SELECT d.record_offset FROM canceled_deliveries d
                  WHERE d.holder = p_lease::text AND d.partition_id = p_partition AND d.group_name = p_group) AS canceled
      INTO v_queue FROM queues q
     WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition)
       AND (SELECT b.kind FROM subscriptions b WHERE b.queue_id = q.id AND b.group_name = p_group) = 'unordered';
    IF NOT FOUND OR s.version IS NULL THEN
        RETURN jsonb_build_object('status', c_lost);
    END IF;
    IF p_copies IS NOT NULL OR v_queue.cumulative THEN
        v_open := ARRAY(SELECT generate_series(r.first_offset, r.last_offset) FROM share_ranges r
                         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset >= s.start_offset
                           AND r.state = 'acquired' AND r.member = p_lease::text);
        IF p_copies IS NOT NULL THEN
            p_offsets := ack_copies(p_offsets, p_copies, v_open || v_queue.canceled);
        END IF;
        v_implied := ARRAY(SELECT o FROM unnest(v_open) o
                            WHERE v_queue.cumulative AND o < (SELECT max(u.o) FROM unnest(p_offsets, p_outcomes) u(o, outcome) WHERE u.outcome = c_completed)
                           EXCEPT SELECT unnest(p_offsets));
    END IF;
    IF v_queue.canceled && p_offsets THEN
        v_canceled := ARRAY(SELECT unnest(p_offsets) INTERSECT SELECT unnest(v_queue.canceled));
    END IF;

    -- Keep one outcome per offset, by the precedence of ack_apply, and join equal neighbours.
    -- A message that may have to wait gets a range of its own.
    SELECT jsonb_agg(jsonb_build_array(g.first, g.last, (ARRAY[1, 5, 2, 6, NULL, 7])[g.outcome + 1], g.reason) ORDER BY g.first),
           jsonb_agg(jsonb_build_array(g.first, g.delay)) FILTER (WHERE g.alone IS NOT NULL)
      INTO v_acks, v_delayed
      FROM (SELECT min(n.o) AS first, max(n.o) AS last, n.outcome, n.reason, n.alone, min(n.delay) AS delay
              FROM (SELECT d.*, d.o - row_number() OVER (PARTITION BY d.outcome, d.reason, d.alone ORDER BY d.o) AS run
                      FROM (SELECT DISTINCT ON (u.o) u.o, COALESCE(u.outcome, c_completed) AS outcome, COALESCE(u.reason, '') COLLATE "C" AS reason, u.delay,
                                   CASE WHEN COALESCE(u.delay > 0, u.outcome = c_failed AND v_queue.delays) THEN u.o END AS alone
                              FROM unnest(p_offsets || v_implied, p_outcomes, p_reasons, p_delays) u(o, outcome, reason, delay)
                             WHERE (u.o = ANY (v_canceled)) IS NOT TRUE
                             ORDER BY u.o, u.outcome <> c_dead, u.outcome) d) n
             GROUP BY n.outcome, n.reason, n.alone, n.run) g;
    IF share_ack(s, p_lease::text, COALESCE(v_acks, '[]'), NULL, v_queue.retry_limit) IS NULL THEN
        RETURN jsonb_build_object('status', c_lost, 'canceled', v_canceled);
    END IF;
    IF v_canceled IS NOT NULL THEN
        PERFORM canceled_forget(p_lease::text, p_partition, p_group, v_canceled);
    END IF;
    IF s.replayed THEN
        PERFORM share_replays_done(s, v_acks);
    END IF;
    IF v_delayed IS NOT NULL THEN
        WITH waiting AS MATERIALIZED (
            SELECT held.ctid, clock_timestamp() + COALESCE((d.delay ->> 1)::bigint, retry_delay(q, held.failures)) * interval '1 millisecond' AS until
              FROM queues q, jsonb_array_elements(v_delayed) d(delay)
             CROSS JOIN LATERAL (SELECT x.ctid, x.state, x.failures FROM share_ranges x
                                  WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.last_offset = (d.delay -> 0)::bigint LIMIT 1) held
             WHERE q.id = v_queue.id AND held.state = 'available'
        )
        UPDATE share_ranges r SET due_at = w.until, ready_at = w.until, acked_deliveries = r.deliveries FROM waiting w WHERE r.ctid = w.ctid;
    END IF;
    IF v_delayed IS NOT NULL OR v_queue.hold_failed AND c_completed <> ANY (p_outcomes) THEN
        s := share_defer(s, p_failed => ARRAY(SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome) GROUP BY u.o HAVING bool_and(u.outcome <> c_dead)));
        v_held := ARRAY(SELECT o FROM unnest(p_offsets) o WHERE v_queue.hold_failed
                           AND (SELECT r.held AND (r.dead_segment IS NOT NULL OR o >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition))
                                  FROM share_retries r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = o));
    END IF;
    IF c_completed <> ANY (p_outcomes) THEN
        v_letters := share_letters(s, NULL, NULL);
        v_dead := ARRAY(SELECT (l -> 'offset')::bigint FROM jsonb_array_elements(v_letters) l);
    END IF;
    v_live := share_acked(s, p_locks_max);
    RETURN jsonb_build_object('status', c_applied, 'lease_live', c_completed = ALL (p_outcomes) AND v_live, 'dead', v_dead, 'now_held', v_held, 'canceled', v_canceled,
                              'offsets', CASE WHEN p_copies IS NOT NULL THEN p_offsets END, 'letters', COALESCE(v_letters, '[]'));
END
$$;
