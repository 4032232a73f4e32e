-- rates_count adds the p_jobs[i] jobs that a group has started in partition p_partitions[i] to its queue's rates.
-- With p_counted_at, it takes back jobs that were added at that time, as far as they still raise the level.
--
-- Locks: the caller holds those of rates_allow. Index: start_rates_pkey.
CREATE FUNCTION rates_count(p_queue queues, p_group text, p_partitions bigint[], p_jobs integer[], p_counted_at timestamptz DEFAULT NULL) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_total integer := 0;
    v_level double precision;
    r       record;
BEGIN
    FOR i IN 1 .. COALESCE(cardinality(p_jobs), 0) LOOP
        v_total := v_total + p_jobs[i];
    END LOOP;
    FOR r IN SELECT u.id, u.jobs, b.level, b.spacing, b.stored
               FROM unnest(p_partitions || 0::bigint, p_jobs || v_total) u(id, jobs)
              CROSS JOIN LATERAL rate_left(p_queue, p_group, u.id, v_now) b
              WHERE u.jobs > 0
    LOOP
        v_level := r.level + CASE WHEN p_counted_at IS NULL THEN r.jobs ELSE LEAST(abs(date_part('epoch', v_now - p_counted_at)) / r.spacing - r.jobs, 0) END;
        UPDATE start_rates x SET started_at = v_now, level = v_level WHERE x.ctid = r.stored;
        IF NOT FOUND THEN
            INSERT INTO start_rates (queue_id, group_name, partition_id, started_at, level) VALUES (p_queue.id, p_group, r.id, v_now, v_level);
        END IF;
    END LOOP;
END
$$;
