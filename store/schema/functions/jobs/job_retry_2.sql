-- job_retry_2 ends the delay of a message that is retrying, and returns the state of job_state_2 that it
-- had. In an ordered group, that is the delay of its partition. Its counts stay. A retry with the same
-- p_call returns the result of the first attempt.
--
-- Locks: the call's advisory lock; that of share_lock_1, or the cursor. Indexes: the primary keys.
CREATE FUNCTION job_retry_2(p_call uuid, p_partition bigint, p_group text, p_offset bigint) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_state text := call_begin_1(p_call) #>> '{}';
    v_now   timestamptz;
    s       share_progress;
BEGIN
    IF v_state IS NOT NULL THEN
        RETURN v_state;
    END IF;
    s := share_lock_1(p_partition, p_group);
    PERFORM FROM cursors c WHERE c.partition_id = p_partition AND c.group_name = p_group FOR NO KEY UPDATE;
    v_state := (job_state_2(p_partition, p_group, p_offset)).state;
    v_now := clock_timestamp();
    IF v_state = 'retrying' AND s.version IS NULL THEN
        UPDATE cursors c SET not_before = v_now WHERE c.partition_id = p_partition AND c.group_name = p_group AND c.not_before > v_now;
    ELSIF v_state = 'retrying' THEN
        UPDATE share_retries r SET due_at = v_now
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset AND r.due_at > v_now;
        IF FOUND THEN
            s.retry_at := LEAST(s.retry_at, v_now);
            s := share_retries_save_1(s);
        END IF;
        -- Below feature level 4, a delayed record has a range of its own instead.
        UPDATE share_ranges r SET due_at = v_now, ready_at = v_now
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset = p_offset AND r.state = 'available' AND r.due_at > v_now;
        PERFORM share_save_1(s);
    END IF;
    PERFORM call_end_1(p_call, to_jsonb(v_state));
    RETURN v_state;
END
$$;
