-- replays_ack is ack_apply for the replays of a cursor, with the same rules for leases and the same result. A replay that
-- fails for the last time becomes a dead letter again, even if the queue keeps none.
--
-- Locks: the caller holds the cursor's. Then rows of canceled_deliveries, and the letters of the completed replays.
-- Indexes: cursor_replays_leased and the primary keys.
CREATE FUNCTION replays_ack(c cursors, p_ack record) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied  CONSTANT integer := 0;
    c_lost     CONSTANT integer := 1;
    v_now      CONSTANT timestamptz := clock_timestamp();
    v_live     CONSTANT boolean := (c.lease_id = p_ack.lease AND c.lease_until > v_now) IS TRUE;
    v_open     bigint[] := p_ack.offsets;  -- the offsets that await an ack
    v_canceled bigint[];
    v_settled  bigint[];  -- the other offsets of the acks
    v_result   jsonb;
    v_delay    bigint;
    v_returned boolean := false;
    v_dead     bigint[];
    v_held     bigint[];
    v_letters  jsonb[];
    q          queues;
    a          record;
BEGIN
    SELECT x.* INTO q FROM queues x WHERE x.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id);
    IF p_ack.lease IS NOT NULL THEN
        v_open := ARRAY(SELECT r.record_offset FROM leased_replays(p_ack.lease, c.partition_id) r WHERE v_live OR r.late);
        v_canceled := NULLIF(ARRAY(SELECT unnest(p_ack.offsets) INTERSECT SELECT canceled_offsets(p_ack.lease::text, c.partition_id, c.group_name)), '{}');
    END IF;
    v_settled := ARRAY(SELECT unnest(p_ack.offsets) EXCEPT SELECT unnest(v_open || v_canceled));
    v_result := jsonb_build_object('next_offset', c.replay_from, 'lease_live', v_live, 'canceled', v_canceled, 'repeated', v_settled <> '{}',
                                   'repeats', v_settled);

    -- A live lease may repeat an ack. But it cannot complete a job that a purge has made a dead letter again.
    IF v_open = '{}' OR v_settled <> '{}' AND (NOT v_live OR 0 > ANY (v_settled) OR EXISTS (
        SELECT FROM unnest(p_ack.offsets, p_ack.outcomes) u(o, outcome)
         WHERE u.outcome = 'completed' AND u.o = ANY (v_settled) AND (job_state(c.partition_id, c.group_name, u.o)).state = 'dead'))
    THEN
        RETURN v_result || jsonb_build_object('status', c_lost);
    END IF;

    IF q.cumulative_ack AND p_ack.consumer THEN
        p_ack.offsets := p_ack.offsets || ARRAY(SELECT o FROM implied_acks(p_ack.offsets, p_ack.outcomes, v_open, v_canceled) o);
    END IF;
    IF v_canceled IS NOT NULL THEN
        PERFORM canceled_forget(p_ack.lease::text, c.partition_id, c.group_name, v_canceled);
    END IF;
    FOR a IN
        SELECT w.*, r.ctid, r.letter, r.deliveries, n.failures,
               job_error(r.last_error, w.outcome = 'exhausted' AND r.lease_id IS NOT NULL AND NOT r.late) AS last_error,
               ack_verdict(q, w.outcome, n.failures, r.last_delivery AND is_last_delivery(r.deliveries, q.max_deliveries), true) AS verdict
          FROM winning_acks(p_ack.offsets, p_ack.outcomes, p_ack.reasons, p_ack.delays, v_canceled || v_settled) w(o)
         CROSS JOIN LATERAL (SELECT x.ctid, x.* FROM cursor_replays x
                              WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND x.record_offset = w.o LIMIT 1) r
         CROSS JOIN LATERAL (SELECT r.failures + (w.outcome = 'failed')::integer AS failures) n
    LOOP
        IF a.verdict IN ('redeliver', 'hold') THEN
            v_returned := true;
            v_delay := retry_delay(q, a.outcome, a.failures, a.delay_ms);
            UPDATE cursor_replays r
               SET lease_id = NULL, late = false, failures = a.failures,
                   due_at = CASE a.verdict WHEN 'hold' THEN 'infinity' ELSE v_now + COALESCE(v_delay, 0) * interval '1 millisecond' END,
                   last_error = CASE WHEN a.outcome = 'failed' AND a.reason <> '' THEN a.reason ELSE a.last_error END,
                   failed_at = CASE WHEN a.outcome = 'failed' OR a.verdict = 'hold' THEN v_now ELSE r.failed_at END,
                   deliveries = r.deliveries - (a.outcome = 'postpone')::integer, last_delivery = r.last_delivery AND a.outcome <> 'postpone',
                   expired_leases = CASE WHEN a.outcome = 'postpone' AND v_delay IS NULL THEN r.expired_leases ELSE 0 END
             WHERE r.ctid = a.ctid;
        ELSE
            DELETE FROM cursor_replays r WHERE r.ctid = a.ctid;
        END IF;
        IF a.verdict = 'complete' THEN
            UPDATE dead_letters l SET replay = 'done' WHERE l.id = a.letter;
        ELSIF a.verdict = 'hold' THEN
            v_held := v_held || a.o;
        ELSIF a.verdict = 'dead_letter' THEN  -- the trigger inherit_replayed_segment ends the old letter
            v_dead := v_dead || a.o;
            v_letters := array_append(v_letters, jsonb_build_object(
                'queue', q.id, 'partition', c.partition_id, 'group', c.group_name, 'offset', a.o, 'deliveries', a.deliveries, 'failures', a.failures,
                'reason', letter_reason(CASE WHEN a.outcome <> 'exhausted' THEN a.reason END, a.deliveries, q.max_deliveries, a.last_error)));
        END IF;
    END LOOP;
    IF v_returned AND v_live THEN
        UPDATE cursor_replays r SET late = true WHERE r.lease_id = p_ack.lease AND r.partition_id + 0 = c.partition_id;  -- not by the primary key
    END IF;
    c := replays_save(c, c.replay_from);
    RETURN v_result || jsonb_build_object(
        'status', c_applied, 'next_offset', LEAST(c.next_offset, c.replay_from), 'lease_live', (c.lease_until > v_now) IS TRUE,
        'dead', v_dead, 'now_held', v_held, 'letters', v_letters);
END
$$;
