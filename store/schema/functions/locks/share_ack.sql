-- share_ack applies a member's acknowledgements to its ranges, all or none. p_acks is an array of
-- {first, last, outcome, reason, delay_ms}, ascending and without overlap. The outcome 'renew' locks the records for another p_lock_ms.
--
-- Locks: the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_ack(
    s share_progress, p_member text, p_acks jsonb, p_lock_ms bigint,
    OUT finished bigint,    -- the number of records completed, or null unless the member holds a live lock on every offset
    OUT delayed  boolean,   -- a record now waits for its retry
    OUT rejected boolean,   -- a record will not be delivered again
    OUT held     bigint[]   -- the ascending last offsets of the rejected ranges that share_defer must hold
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now      CONSTANT timestamptz := clock_timestamp();
    v_old      bigint[] := '{}';        -- keys of the ranges to replace
    v_new      share_ranges[] := '{}';
    v_rest     share_ranges;            -- the part of the current range above the latest ack
    v_part     share_ranges;
    v_at       bigint;
    v_last     bigint;
    v_ack      jsonb;
    v_outcome  text;
    v_verdict  text;
    v_delay    bigint;
    v_finished bigint := 0;
    q          queues;
BEGIN
    FOR i IN 0 .. jsonb_array_length(p_acks) - 1 LOOP
        v_ack := p_acks -> i;
        v_at := (v_ack -> 'first')::bigint;
        v_last := (v_ack -> 'last')::bigint;
        v_outcome := v_ack ->> 'outcome';
        WHILE v_at <= v_last LOOP
            IF (v_at <= v_rest.last_offset) IS NOT TRUE THEN
                IF v_rest.first_offset <= v_rest.last_offset THEN
                    v_new := array_append(v_new, v_rest);
                END IF;
                SELECT r.* INTO v_rest FROM share_ranges r
                 WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= GREATEST(v_at, s.start_offset)
                 ORDER BY r.last_offset LIMIT 1;
                v_old := array_append(v_old, v_rest.last_offset);
            END IF;
            IF (v_rest.first_offset <= v_at AND v_rest.state = 'acquired' AND v_rest.member = p_member AND v_rest.due_at > v_now) IS NOT TRUE THEN
                RETURN;
            END IF;
            v_part := v_rest;
            IF v_rest.first_offset < v_at THEN
                v_part.last_offset := v_at - 1;
                v_new := array_append(v_new, v_part);
            END IF;
            v_part.first_offset := v_at;
            v_part.last_offset := LEAST(v_last, v_rest.last_offset);

            IF v_outcome = 'completed' THEN
                v_finished := v_finished + v_part.last_offset - v_at + 1;
            ELSIF v_outcome = 'renew' THEN
                v_part.due_at := v_now + p_lock_ms * interval '1 millisecond';
                v_new := array_append(v_new, v_part);
            ELSE
                IF q.id IS NULL THEN
                    SELECT x.* INTO q FROM queues x WHERE x.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = s.partition_id);
                END IF;
                IF v_outcome = 'failed' THEN
                    v_part.failures := v_part.failures + 1;
                    v_part.last_error := COALESCE(NULLIF(v_ack ->> 'reason', ''), v_part.last_error);
                ELSIF v_outcome = 'postpone' THEN
                    v_part.deliveries := GREATEST(v_part.deliveries - 1, 0);
                    v_part.last_attempt := false;
                END IF;
                IF v_outcome = 'failed' OR v_part.failures IS NULL THEN  -- a share consumer's release is its failure
                    v_part.failed_at := v_now;
                END IF;
                v_verdict := ack_verdict(q, v_outcome, v_part.failures, v_part.last_attempt, v_part.dead_letter);
                v_delay := NULL;
                IF v_verdict = 'redeliver' AND NOT v_part.last_attempt THEN
                    v_delay := retry_delay(q, v_outcome, v_part.failures, (v_ack ->> 'delay_ms')::bigint);
                    v_part.state := 'available';
                    v_part.due_at := COALESCE(clock_timestamp() + v_delay * interval '1 millisecond', '-infinity');
                ELSE
                    v_part.state := 'rejected';
                    v_part.due_at := NULL;
                    -- Without a reason, the records are exhausted, as if their last lock had expired.
                    v_part.reason := CASE WHEN v_verdict <> 'redeliver' THEN COALESCE(v_ack ->> 'reason', 'rejected by the consumer') END;
                    v_part.dead_letter := CASE v_verdict WHEN 'dead_letter' THEN true WHEN 'skip' THEN false ELSE v_part.dead_letter END;
                    rejected := true;
                END IF;
                IF v_delay IS NOT NULL THEN  -- each record has a delay of its own
                    v_part.last_offset := v_at;
                    v_part.ready_at := v_part.due_at;
                    delayed := true;
                ELSIF v_verdict = 'hold' THEN
                    held := array_append(held, v_part.last_offset);
                END IF;
                IF v_outcome <> 'postpone' OR v_delay IS NOT NULL THEN  -- not an unstarted job; see cursor_return
                    v_part.acked_deliveries := v_part.deliveries;
                END IF;
                v_new := array_append(v_new, v_part);
            END IF;
            v_at := v_part.last_offset + 1;
            v_rest.first_offset := v_at;
        END LOOP;
    END LOOP;
    IF v_rest.first_offset <= v_rest.last_offset THEN
        v_new := array_append(v_new, v_rest);
    END IF;
    FOREACH v_last IN ARRAY v_old LOOP
        DELETE FROM share_ranges r WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset = v_last;
    END LOOP;
    IF cardinality(v_new) > 0 THEN
        INSERT INTO share_ranges SELECT * FROM unnest(v_new);
    END IF;
    finished := v_finished;
END
$$;
