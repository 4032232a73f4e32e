-- share_resume_3 makes the due retries among the proposed offsets available, as long as fewer than
-- p_locks_max records are in share_ranges.
--
-- Locks: the caller holds that of share_lock_1, and ends with share_save_1. Indexes: the primary keys.
CREATE FUNCTION share_resume_3(s share_progress, p_firsts bigint[], p_lasts bigint[], p_locks_max bigint) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_no_session CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_moved record;
BEGIN
    WITH due AS (
        DELETE FROM share_retries r
         WHERE r.ctid = ANY (ARRAY(
                   SELECT y.ctid FROM unnest(p_firsts, p_lasts) u(first, last)
                    CROSS JOIN LATERAL (SELECT x.ctid, x.due_at FROM share_retries x
                                         WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name
                                           AND x.record_offset BETWEEN u.first AND u.last
                                         ORDER BY x.record_offset OFFSET 0) y
                    WHERE y.due_at <= v_now LIMIT GREATEST(p_locks_max - s.unfinished, 0)))
        RETURNING r.*
    ), moved AS (
        INSERT INTO share_ranges AS x (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                       deliveries, failures, last_attempt, dead_letter, ready_at, dead_segment, last_error)
        SELECT d.partition_id, d.group_name, d.record_offset, d.record_offset, 'available', '-infinity', '', c_no_session,
               d.deliveries, d.failures, false, true, d.due_at, d.dead_segment, d.last_error
          FROM due d
        RETURNING x.first_offset
    )
    SELECT count(*) AS records, min(m.first_offset) AS lowest INTO v_moved FROM moved m;
    IF v_moved.records = 0 THEN
        RETURN s;
    END IF;
    s.retries := s.retries - v_moved.records;
    s.unfinished := s.unfinished + v_moved.records;
    s.start_offset := LEAST(s.start_offset, v_moved.lowest);
    s.due_at := '-infinity';
    RETURN share_retries_save_1(s);
END
$$;
