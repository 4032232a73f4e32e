-- share_defer_3 moves the records that wait for a retry from share_ranges to share_retries. Below
-- feature level 4 they stay, because an older broker would take them for finished.
--
-- Locks: the caller holds that of share_lock_1, and ends with share_save_1. Indexes: the primary keys.
CREATE FUNCTION share_defer_3(s share_progress) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_moved record;
BEGIN
    WITH waiting AS (
        DELETE FROM share_ranges r
         WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name
           AND r.last_offset >= s.start_offset AND r.last_offset < s.next_offset AND r.state = 'available' AND r.due_at > v_now
           AND (SELECT c.feature_level >= 4 FROM cluster c)
        RETURNING r.*
    ), moved AS (
        INSERT INTO share_retries AS x (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, last_error)
        SELECT w.partition_id, w.group_name, generate_series(w.first_offset, w.last_offset), w.due_at, w.deliveries, w.failures, w.dead_segment, w.last_error
          FROM waiting w
        RETURNING x.record_offset, x.due_at
    )
    SELECT count(*) AS records, min(m.due_at) AS due_at, min(m.record_offset) AS lowest INTO v_moved FROM moved m;
    IF v_moved.records = 0 THEN
        RETURN s;
    END IF;
    s.retries := s.retries + v_moved.records;
    s.retry_at := LEAST(s.retry_at, v_moved.due_at);
    s.retry_from := LEAST(s.retry_from, v_moved.lowest);
    RETURN share_retries_save_1(s);
END
$$;
