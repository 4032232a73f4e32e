-- rates_allow returns how many of the p_jobs[i] jobs in partition p_partitions[i] a group may start under its queue's rates.
-- Earlier elements come first under maxRate. A partition may have jobs in only one element. The caller may lease that many
-- until its commit, and must then call rates_count. Without p_wait, the result is all zeros while another call has the lock.
--
-- Locks: with maxRate, that of limits_lock. The caller must exclude other claims in the partitions. Index: start_rates_pkey.
CREATE FUNCTION rates_allow(p_queue queues, p_group text, p_wait boolean, p_partitions bigint[], p_jobs integer[]) RETURNS integer[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_left integer;
    v_now  timestamptz;
BEGIN
    IF p_queue.max_rate > 0 THEN
        IF NOT limits_lock(p_queue.id, p_group, p_wait) THEN
            RETURN array_fill(0, ARRAY[cardinality(p_jobs)]);
        END IF;
        v_now := clock_timestamp();
        SELECT r.jobs INTO v_left FROM rate_left(p_queue, p_group, 0, v_now) r;
    END IF;
    IF p_queue.partition_rate > 0 THEN
        v_now := clock_timestamp();
        p_jobs := ARRAY(SELECT CASE WHEN u.jobs > 0 THEN (SELECT LEAST(u.jobs, r.jobs) FROM rate_left(p_queue, p_group, u.id, v_now) r) ELSE 0 END
                          FROM unnest(p_partitions, p_jobs) u(id, jobs));
    END IF;
    FOR i IN 1 .. cardinality(p_jobs) LOOP
        p_jobs[i] := LEAST(p_jobs[i], v_left);
        v_left := v_left - p_jobs[i];
    END LOOP;
    RETURN p_jobs;
END
$$;
