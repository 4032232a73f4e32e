-- share_defer moves the records that cannot be delivered for now from share_ranges to share_retries:
--   - Records in a retry delay.
--   - Held records, unless their transaction was aborted: the ranges that end at the ascending offsets p_held, and exhausted ones with that verdict.
--   - The ascending offsets p_blocked, to wait for their keys. The other records of their ranges are due at once.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: the primary keys.
CREATE FUNCTION share_defer(s share_progress, p_held bigint[] DEFAULT NULL, p_blocked bigint[] DEFAULT NULL) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_moved record;
BEGIN
    WITH waiting AS (
        DELETE FROM share_ranges r
         WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset AND r.last_offset < s.next_offset
           AND CASE r.state
               WHEN 'available' THEN r.due_at > v_now OR p_blocked[width_bucket(r.last_offset, p_blocked)] >= r.first_offset
               WHEN 'rejected' THEN (r.last_offset = p_held[width_bucket(r.last_offset, p_held)]
                                     OR r.reason IS NULL AND exhausted_verdict(s.partition_id, r.dead_letter) = 'hold')
                                    AND (r.producer_id IS NOT NULL
                                         AND r.producer_id = ANY ((aborted_transactions(s.partition_id, r.last_offset, r.last_offset))[:][1:1])) IS NOT TRUE END
        RETURNING r.*, job_error(r.last_error, range_expiries(r, v_now) > 0) AS error
    ), moved AS (
        INSERT INTO share_retries AS x (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, last_error, failed_at, key, held, started)
        SELECT w.partition_id, w.group_name, o,
               CASE WHEN w.state = 'available' AND p_blocked[width_bucket(o, p_blocked)] IS DISTINCT FROM o THEN GREATEST(w.due_at, v_now) END,
               w.deliveries, w.failures, w.dead_segment, w.error, w.failed_at, NULLIF(w.keys[o - w.keys_from + 1], 0), w.state = 'rejected',
               w.deliveries > 0 OR w.ready_at IS NOT NULL OR (w.due_at <= v_now) IS NOT TRUE
          FROM waiting w, generate_series(w.first_offset, w.last_offset) o
        RETURNING x.record_offset, x.due_at
    )
    SELECT count(*) AS records, min(m.due_at) AS due_at, min(m.record_offset) AS lowest INTO v_moved FROM moved m;
    IF v_moved.records = 0 THEN
        RETURN s;
    END IF;
    s.retries := s.retries + v_moved.records;
    s.retry_at := LEAST(s.retry_at, v_moved.due_at);
    s.retry_from := LEAST(s.retry_from, v_moved.lowest);
    RETURN share_retries_save(s);
END
$$;
