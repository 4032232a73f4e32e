-- share_resume makes the due retries among the proposed offsets available, as long as fewer than
-- p_locks_max records are in share_ranges.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: the primary keys.
CREATE FUNCTION share_resume(s share_progress, p_firsts bigint[], p_lasts bigint[], p_locks_max bigint) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    RETURN share_restore(s, ARRAY(
        SELECT y.ctid FROM unnest(p_firsts, p_lasts) u(first, last)
         CROSS JOIN LATERAL (SELECT x.ctid, x.due_at FROM share_retries x
                              WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.record_offset BETWEEN u.first AND u.last
                              ORDER BY x.record_offset OFFSET 0) y
         WHERE y.due_at <= v_now LIMIT GREATEST(p_locks_max - s.unfinished, 0)));
END
$$;
