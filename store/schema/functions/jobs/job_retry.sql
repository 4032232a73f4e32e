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
    c       cursors;
    s       share_progress;
BEGIN
    IF v_state IS NOT NULL THEN
        RETURN v_state;
    END IF;
    s := share_lock(p_partition, p_group);
    SELECT x.* INTO c FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group FOR NO KEY UPDATE;
    v_state := (job_state(p_partition, p_group, p_offset)).state;
    IF s.version IS NOT NULL AND v_state IN ('retrying', 'held') THEN
        PERFORM share_retry(s, ARRAY[p_offset], p_held => v_state = 'held');
    ELSIF v_state IN ('retrying', 'held') OR c.not_before = 'infinity' THEN
        -- Without p_again, the next claim would hold a job that is retrying after its last delivery.
        PERFORM cursor_retry(c, ARRAY[p_offset], p_again => v_state = 'held' OR v_state = 'retrying' AND exhausted_verdict(p_partition, NULL) = 'hold');
    END IF;
    PERFORM call_end(p_call, to_jsonb(v_state));
    RETURN v_state;
END
$$;
