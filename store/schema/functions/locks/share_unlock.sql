-- share_unlock ends the locks that have expired, and those of p_session if it is not null.
-- The records become available, or rejected after their last attempt. Available records below
-- p_log_start are dropped, unless they are replayed. It returns the number of records unlocked.
--
-- Locks: the caller holds that of share_lock. Index: share_ranges_pkey.
CREATE FUNCTION share_unlock(s share_progress, p_session uuid, p_log_start bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
    v_n   bigint := 0;
BEGIN
    IF s.due_at <= v_now OR p_session IS NOT NULL THEN
        WITH unlocked AS (
            UPDATE share_ranges r
               SET state = CASE WHEN r.last_attempt THEN 'rejected' ELSE 'available' END,
                   due_at = CASE WHEN NOT r.last_attempt THEN timestamptz '-infinity' END, failed_at = LEAST(r.due_at, v_now),
                   acked_deliveries = CASE WHEN r.due_at > v_now THEN r.deliveries ELSE r.acked_deliveries END  -- a closed session returns them
             WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name
               AND r.last_offset >= s.start_offset AND r.last_offset < s.next_offset
               AND r.state = 'acquired' AND (r.due_at <= v_now OR r.session = p_session)
            RETURNING r.last_offset - r.first_offset + 1 AS n
        )
        SELECT COALESCE(sum(n), 0) INTO v_n FROM unlocked;
    END IF;
    IF s.start_offset < p_log_start THEN
        DELETE FROM share_ranges r
         WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name
           AND r.last_offset >= s.start_offset AND r.last_offset < p_log_start AND r.state = 'available' AND r.dead_segment IS NULL;
        UPDATE share_ranges r SET first_offset = p_log_start
         WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name
           AND r.last_offset >= p_log_start AND r.first_offset < p_log_start AND r.state = 'available';
    END IF;
    RETURN v_n;
END
$$;
