-- ack_apply applies one object of acks_apply to an ordered group's cursor, and moves the cursor to its first unfinished offset.
-- An offset without a record must be completed too, or the cursor stops there. The broker does that, also beyond its lease.
--
-- A lease ends when all its messages are finished, or at the first one that is returned. In the second case its
-- holder may still send a late ack for each remaining message, until that message is leased again. The acks of replays go to replays_ack.
--
-- Locks: the cursor, then its rows in canceled_deliveries and retries. The caller passes the result's letters to
-- dead_letters_add after it has locked its last cursor. Indexes: the primary keys.
CREATE FUNCTION ack_apply(p_ack record, p_acked_max integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied   CONSTANT integer := 0;
    c_lost      CONSTANT integer := 1;  -- the lease has ended or lacks an offset
    c_no_cursor CONSTANT integer := 2;
    c_full      CONSTANT integer := 3;  -- more than p_acked_max offsets would be finished ahead of the cursor, or failing
    v_all_completed CONSTANT boolean := 'completed' = ALL (p_ack.outcomes);
    v_now       timestamptz;
    v_live      boolean;
    v_late      boolean;
    v_open      bigint[];  -- the offsets of the caller's batch that await an ack
    v_canceled  bigint[];
    v_finished  bigint[];
    v_failures  jsonb;
    v_passed    integer;
    v_result    jsonb;
    v_verdicts  record;
    c           cursors;
    k           record;
BEGIN
    SELECT x.* INTO c FROM cursors x WHERE x.partition_id = p_ack.partition AND x.group_name = p_ack."group" FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN jsonb_build_object('status', c_no_cursor);
    ELSIF c.delivery_as_of IS DISTINCT FROM c.committed_at THEN
        c := delivery_reset(c);
    END IF;
    IF c.replay_from IS NOT NULL THEN
        IF (CASE WHEN p_ack.lease IS NULL THEN is_replayed(c.partition_id, c.group_name, p_ack.offsets[1])
                 ELSE EXISTS (SELECT FROM leased_replays(p_ack.lease, c.partition_id)) END) THEN
            RETURN replays_ack(c, p_ack);
        END IF;
    END IF;
    SELECT q.id AS queue_id, q.cumulative_ack AND p_ack.consumer AS cumulative,
           ARRAY(SELECT o FROM canceled_offsets(p_ack.lease::text, c.partition_id, c.group_name) o) AS canceled
      INTO k FROM queues q WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id);
    v_now := clock_timestamp();
    v_live := c.lease_id IS NOT NULL AND c.lease_until > v_now;
    v_late := COALESCE(p_ack.lease = c.late_lease, false);

    -- Find the messages that the acks refer to.
    IF v_late OR c.lease_id IS NULL THEN
        v_open := c.late_offsets;
    ELSIF k.cumulative OR NOT v_all_completed THEN
        v_open := ARRAY(SELECT generate_series(c.next_offset, c.lease_end) EXCEPT SELECT unnest(c.acked));
    END IF;
    IF k.canceled && p_ack.offsets THEN
        v_canceled := ARRAY(SELECT unnest(p_ack.offsets) INTERSECT SELECT unnest(k.canceled));
    END IF;
    v_result := jsonb_build_object(
        'next_offset', c.next_offset, 'lease_live', v_live, 'canceled', v_canceled,
        'repeated', p_ack.lease IS NOT NULL AND c.next_offset > ANY (p_ack.offsets));
    IF p_ack.lease IS NOT NULL AND c.acked <> '{}' THEN
        IF EXISTS (SELECT unnest(p_ack.offsets) INTERSECT SELECT unnest(c.acked)) THEN
            v_result := v_result || '{"repeated": true}';
        END IF;
    END IF;
    IF v_result -> 'repeated' = 'true' THEN
        v_result := v_result || jsonb_build_object('repeats', ARRAY(SELECT o FROM unnest(p_ack.offsets) o WHERE o < c.next_offset OR o IN (SELECT unnest(c.acked))));
    END IF;

    -- Check the lease. A negative offset means that the broker has already found it lost.
    IF 0 > ANY (p_ack.offsets) OR (CASE
        WHEN v_late THEN NOT p_ack.offsets <@ (v_open || v_canceled)
        WHEN p_ack.lease IS NOT NULL THEN NOT v_live OR c.lease_id <> p_ack.lease OR p_ack.consumer AND c.lease_end < ANY (p_ack.offsets) END)
    THEN
        RETURN v_result || jsonb_build_object('status', c_lost);
    END IF;

    -- Decide which messages are finished, and move the cursor past those before the first gap.
    IF k.cumulative THEN
        p_ack.offsets := p_ack.offsets || ARRAY(SELECT o FROM implied_acks(p_ack.offsets, p_ack.outcomes, v_open, v_canceled) o);
    END IF;
    v_finished := p_ack.offsets;
    IF NOT v_all_completed THEN
        v_verdicts := cursor_verdicts(c, k.queue_id, p_ack, v_canceled);
        v_finished := v_verdicts.finished;
        v_failures := v_verdicts.failures;
    END IF;
    v_finished := ARRAY(SELECT DISTINCT o FROM unnest(c.acked || v_finished) o WHERE o >= c.next_offset ORDER BY o);
    SELECT count(*) INTO v_passed FROM unnest(v_finished) WITH ORDINALITY d(o, i) WHERE d.o = c.next_offset + d.i - 1;
    c.next_offset := c.next_offset + v_passed;
    c.acked := v_finished[v_passed + 1 :];
    IF GREATEST(cardinality(c.acked), c.failing + COALESCE(jsonb_array_length(v_failures), 0)) > p_acked_max THEN
        RETURN v_result || jsonb_build_object('status', c_full);
    END IF;

    -- Store the result.
    IF v_canceled IS NOT NULL THEN
        PERFORM canceled_forget(p_ack.lease::text, c.partition_id, c.group_name, v_canceled);
    END IF;
    IF c.late_offsets <> '{}' OR c.expired_to <> '{}' THEN
        c.late_offsets := ARRAY(SELECT unnest(c.late_offsets) EXCEPT SELECT unnest(p_ack.offsets) ORDER BY 1);
        c.expired_to := ARRAY(SELECT o FROM unnest(c.expired_to) o WHERE o >= c.next_offset);
    END IF;
    IF v_failures IS NOT NULL OR c.failing > 0 OR c.not_before = 'infinity' THEN
        c := cursor_failures_save(c, v_failures);
    END IF;
    IF NOT v_all_completed THEN
        IF v_verdicts.returned THEN  -- a late ack does not end another consumer's lease
            c := cursor_return(c, p_ack, v_verdicts, v_open, p_ends_lease => v_live AND NOT v_late, p_late => v_late);
        END IF;
        v_result := v_result || jsonb_build_object(
            'wait_ms', v_verdicts.wait_ms, 'dead', v_verdicts.dead, 'now_held', v_verdicts.held, 'letters', v_verdicts.letters);
    END IF;
    v_live := v_live AND c.lease_id IS NOT NULL AND (c.next_offset <= c.lease_end OR c.lease_end < 0);
    UPDATE cursors x
       SET next_offset = c.next_offset, acked = c.acked, committed = NULL, kafka = false, committed_at = v_now, delivery_as_of = v_now,
           lease_id = CASE WHEN v_live THEN x.lease_id END, lease_end = CASE WHEN v_live THEN x.lease_end END,
           lease_until = CASE WHEN v_live THEN x.lease_until END, late_lease = c.late_lease, late_offsets = c.late_offsets,
           not_before = c.not_before, failing = c.failing, expired_to = c.expired_to,
           delivered_to = c.delivered_to, delivered_times = c.delivered_times, isolated_offset = c.isolated_offset
     WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name;
    IF c.replay_from < c.next_offset THEN  -- the broker should claim the partition again at once
        c.next_offset := c.replay_from;
        v_result := v_result - 'wait_ms';
    END IF;
    RETURN v_result || jsonb_build_object('status', c_applied, 'next_offset', c.next_offset, 'lease_live', v_live);
END
$$;
