-- holds_end retries or cancels up to p_limit held jobs of a group, and returns them as [partition, offset]. It continues
-- below the offset p_before of partition p_partition. A retry with the same p_call returns the result of the first attempt.
--
-- Partitions ascend, but offsets descend. The next job of a released key may fail and be held between two calls. It has a
-- higher offset, so the second call leaves it alone.
--
-- Locks: the call's advisory lock, the subscription (shared), then by partition those of job_retry or job_cancel.
-- Indexes: share_retries_started, those of started_partitions and the primary keys.
CREATE FUNCTION holds_end(p_call uuid, p_queue bigint, p_group text, p_cancel boolean, p_partition bigint, p_before bigint, p_limit integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_log_end   CONSTANT bigint := 9223372036854775807;
    c_unlimited CONSTANT integer := 2147483647;  -- an ack has already limited the held jobs of a cursor
    v_jobs      jsonb := call_begin(p_call);
    v_partition bigint;
    v_before    bigint;
    v_offset    bigint;
    s           share_progress;
BEGIN
    IF v_jobs IS NOT NULL THEN
        RETURN v_jobs;
    END IF;
    v_jobs := '[]';
    PERFORM FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group FOR KEY SHARE;
    <<partitions>>
    FOR v_partition IN SELECT started_partitions(p_queue, p_group, p_partition) LOOP
        CONTINUE WHEN NOT EXISTS (SELECT FROM started_jobs(v_partition, p_group, 'held', 0, 1));
        v_before := CASE v_partition WHEN p_partition THEN p_before ELSE c_log_end END;
        s := share_lock(v_partition, p_group);
        IF s.version IS NULL THEN
            PERFORM FROM cursors c WHERE c.partition_id = v_partition AND c.group_name = p_group FOR NO KEY UPDATE;
        ELSE  -- the sweep may not have moved all held jobs to share_retries yet
            PERFORM share_unlock(s, NULL, NULL);
            PERFORM share_save(share_defer(s));
        END IF;
        FOR v_offset IN
            SELECT j.record_offset FROM started_jobs(v_partition, p_group, 'held', 0, NULL) j WHERE s.version IS NULL AND j.record_offset < v_before
             UNION ALL
            (SELECT r.record_offset FROM share_retries r
              WHERE r.started AND r.partition_id = v_partition AND r.group_name = p_group AND r.held BETWEEN true AND true  -- a range, so that the plan uses its index
                AND r.record_offset < v_before
                AND (r.dead_segment IS NOT NULL OR r.record_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = v_partition))
              ORDER BY r.held DESC, r.record_offset DESC LIMIT p_limit)
             ORDER BY 1 DESC
        LOOP
            IF p_cancel THEN
                PERFORM job_cancel(gen_random_uuid(), v_partition, p_group, v_offset, '', c_unlimited);
            ELSE
                PERFORM job_retry(gen_random_uuid(), v_partition, p_group, v_offset);
            END IF;
            v_jobs := v_jobs || jsonb_build_array(ARRAY[v_partition, v_offset]);
            EXIT partitions WHEN jsonb_array_length(v_jobs) = p_limit;
        END LOOP;
    END LOOP;
    PERFORM call_end(p_call, v_jobs);
    RETURN v_jobs;
END
$$;
