-- job_retry ends a message's retry delay or hold, and returns its earlier state, as job_state names it. In an ordered group,
-- it ends the delay of the whole partition. The message keeps its counts, so a held message gets one more attempt.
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
    v_until timestamptz;
    s       share_progress;
BEGIN
    IF v_state IS NOT NULL THEN
        RETURN v_state;
    END IF;
    s := share_lock(p_partition, p_group);
    SELECT c.not_before INTO v_until FROM cursors c WHERE c.partition_id = p_partition AND c.group_name = p_group FOR NO KEY UPDATE;
    v_state := (job_state(p_partition, p_group, p_offset)).state;
    v_now := clock_timestamp();
    IF s.version IS NULL AND (v_state = 'held' OR v_state = 'retrying' AND exhausted_verdict(p_partition, NULL) = 'hold') THEN  -- else the next claim would hold it
        UPDATE cursors c SET isolated_offset = NULL WHERE c.partition_id = p_partition AND c.group_name = p_group AND c.isolated_offset = p_offset;
    END IF;
    IF v_until = 'infinity' THEN  -- this also ends a hold whose jobs were deleted
        UPDATE retries r SET held = false WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset;
        UPDATE cursors c SET not_before = v_now WHERE c.partition_id = p_partition AND c.group_name = p_group AND cursor_held(p_partition, p_group) = '{}';
    ELSIF v_state = 'retrying' AND s.version IS NULL THEN
        UPDATE cursors c SET not_before = v_now WHERE c.partition_id = p_partition AND c.group_name = p_group AND c.not_before > v_now;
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
