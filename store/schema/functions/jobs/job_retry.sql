-- job_retry ends a message's retry delay or hold, and returns its earlier state, as job_state names it. In an ordered group,
-- it ends the delay of the whole partition, unless the message is a replay. The message keeps its counts, so a held message gets one more attempt.
-- A retry with the same p_call returns the result of the first attempt.
--
-- Locks: the call's advisory lock; that of share_lock, or the cursor. Indexes: the primary keys.
CREATE FUNCTION job_retry(p_call uuid, p_partition bigint, p_group text, p_offset bigint) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_state text := call_begin(p_call) #>> '{}';
    v_now   timestamptz;
    v_again boolean;
    c       cursors;
    s       share_progress;
BEGIN
    IF v_state IS NOT NULL THEN
        RETURN v_state;
    END IF;
    s := share_lock(p_partition, p_group);
    SELECT x.* INTO c FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group FOR NO KEY UPDATE;
    v_state := (job_state(p_partition, p_group, p_offset)).state;
    v_now := clock_timestamp();
    v_again := v_state = 'held' OR v_state = 'retrying' AND exhausted_verdict(p_partition, NULL) = 'hold';  -- else the next claim would hold it
    IF s.version IS NULL AND v_again THEN
        UPDATE cursors x SET isolated_offset = NULL WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.isolated_offset = p_offset;
    END IF;
    IF is_replayed(p_partition, p_group, p_offset) THEN
        UPDATE cursor_replays r SET due_at = LEAST(r.due_at, v_now), last_delivery = r.last_delivery AND NOT v_again
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset;
        PERFORM replays_save(c, c.replay_from);
    ELSIF c.not_before = 'infinity' THEN  -- this also ends a hold whose jobs were deleted
        UPDATE retries r SET held = false WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset;
        UPDATE cursors x SET not_before = v_now WHERE x.partition_id = p_partition AND x.group_name = p_group AND cursor_held(p_partition, p_group) = '{}';
    ELSIF v_state = 'retrying' AND s.version IS NULL THEN
        UPDATE cursors x SET not_before = v_now WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.not_before > v_now;
    ELSIF v_state IN ('retrying', 'held') THEN
        IF v_state = 'held' THEN  -- the sweep may not have moved it yet
            PERFORM share_unlock(s, NULL, NULL);
            s := share_defer(s);
        END IF;
        UPDATE share_retries r SET due_at = v_now, held = false
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset AND (r.due_at > v_now OR r.held);
        IF FOUND THEN
            s.retry_at := LEAST(s.retry_at, v_now);
            s := share_retries_save(s);
        END IF;
        -- A record that an older release has delayed may have a range of its own instead.
        UPDATE share_ranges r SET due_at = v_now, ready_at = v_now
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset = p_offset AND r.state = 'available' AND r.due_at > v_now;
        PERFORM share_save(s);
    END IF;
    PERFORM call_end(p_call, to_jsonb(v_state));
    RETURN v_state;
END
$$;
