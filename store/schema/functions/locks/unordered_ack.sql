-- unordered_ack applies one object of acks_apply to the record locks of an unordered group. In the result, lease_live
-- is false if the acks may have made messages available: by returning them, or as share_acked reports.
--
-- Locks: that of share_lock, then rows of canceled_deliveries and replayed dead letters. The caller passes the result's
-- letters to dead_letters_add. Indexes: the primary keys.
CREATE FUNCTION unordered_ack(p_ack record, p_locks_max integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied  CONSTANT integer := 0;
    c_lost     CONSTANT integer := 1;  -- the lease does not hold every offset that was not canceled
    v_member   CONSTANT text := p_ack.lease;
    v_all_completed CONSTANT boolean := 'completed' = ALL (p_ack.outcomes);
    s          share_progress := share_lock(p_ack.partition, p_ack."group");
    v_open     bigint[];  -- the offsets of the lease that await an ack
    v_canceled bigint[];
    v_implied  bigint[];
    v_ranges   jsonb;
    v_acked    record;
    v_letters  jsonb;
    v_dead     bigint[];
    v_held     bigint[];
    v_live     boolean;
    k          record;
BEGIN
    SELECT q.cumulative_ack AND p_ack.consumer AS cumulative, ARRAY(SELECT o FROM canceled_offsets(v_member, s.partition_id, s.group_name) o) AS canceled
      INTO k FROM queues q
     WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = s.partition_id)
       AND (SELECT b.kind FROM subscriptions b WHERE b.queue_id = q.id AND b.group_name = s.group_name) = 'unordered';
    IF NOT FOUND OR s.version IS NULL THEN
        RETURN jsonb_build_object('status', c_lost);
    END IF;

    -- Find the messages that the acks refer to.
    IF k.canceled && p_ack.offsets THEN
        v_canceled := ARRAY(SELECT unnest(p_ack.offsets) INTERSECT SELECT unnest(k.canceled));
    END IF;
    IF k.cumulative THEN
        v_open := ARRAY(SELECT generate_series(r.first_offset, r.last_offset) FROM acquired_ranges(s.partition_id, s.group_name) r WHERE r.member = v_member);
        v_implied := ARRAY(SELECT o FROM implied_acks(p_ack.offsets, p_ack.outcomes, v_open, v_canceled) o);
    END IF;

    -- Join equal acks of consecutive offsets, and apply them.
    SELECT COALESCE(jsonb_agg(g ORDER BY g.first), '[]') INTO v_ranges
      FROM (SELECT min(n.o) AS first, max(n.o) AS last, n.outcome, n.reason COLLATE "C", n.delay_ms
              FROM (SELECT w.*, w.o - row_number() OVER (PARTITION BY w.outcome, w.reason COLLATE "C", w.delay_ms ORDER BY w.o) AS run
                      FROM winning_acks(p_ack.offsets || v_implied, p_ack.outcomes, p_ack.reasons, p_ack.delays, v_canceled) w(o)) n
             GROUP BY n.outcome, n.reason COLLATE "C", n.delay_ms, n.run) g;
    v_acked := share_ack(s, v_member, v_ranges, NULL);
    IF v_acked.finished IS NULL THEN
        RETURN jsonb_build_object('status', c_lost, 'canceled', v_canceled);
    END IF;
    IF v_canceled IS NOT NULL THEN
        PERFORM canceled_forget(v_member, s.partition_id, s.group_name, v_canceled);
    END IF;
    IF s.replayed THEN
        PERFORM share_replays_done(s, v_ranges);
    END IF;

    -- Take the delayed, held and dead messages out of the ranges.
    v_acked.rejected := v_acked.rejected OR s.rejected > 0 AND NOT v_all_completed;
    IF v_acked.delayed OR v_acked.rejected THEN
        s := share_defer(s, p_held => v_acked.held);
    END IF;
    IF v_acked.rejected THEN
        v_letters := share_letters(s, NULL, NULL);
        v_dead := ARRAY(SELECT (l -> 'offset')::bigint FROM jsonb_array_elements(v_letters) l);
        v_held := ARRAY(SELECT o FROM unnest(p_ack.offsets) o WHERE s.retries > 0
                           AND (SELECT r.held AND (r.dead_segment IS NOT NULL OR o >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = s.partition_id))
                                  FROM share_retries r WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.record_offset = o));
    END IF;
    v_live := share_acked(s, p_locks_max);
    RETURN jsonb_build_object('status', c_applied, 'lease_live', v_all_completed AND v_live, 'dead', v_dead, 'now_held', v_held, 'canceled', v_canceled,
                              'letters', v_letters);
END
$$;
