-- share_restore moves rows of share_retries to share_ranges, where they are available.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: those of share_retries_save.
CREATE FUNCTION share_restore(s share_progress, p_rows tid[]) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_no_session CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
BEGIN
    IF p_rows = '{}' THEN
        RETURN s;
    END IF;
    WITH due AS (
        DELETE FROM share_retries r WHERE r.ctid = ANY (p_rows) RETURNING r.*
    ), moved AS (
        INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                  deliveries, failures, last_attempt, dead_letter, ready_at, dead_segment, last_error, failed_at, keys, keys_from)
        SELECT d.partition_id, d.group_name, d.record_offset, d.record_offset, 'available', '-infinity', '', c_no_session,
               d.deliveries, d.failures, false, true, CASE WHEN d.started THEN COALESCE(d.due_at, now()) END, d.dead_segment, d.last_error, d.failed_at,
               CASE WHEN d.key IS NOT NULL THEN ARRAY[d.key] END, d.record_offset
          FROM due d
    )
    SELECT s.retries - count(*), s.unfinished + count(*), LEAST(s.start_offset, min(d.record_offset)),
           s.awaited_keys || array_agg(d.key) FILTER (WHERE d.key IS NOT NULL)
      INTO s.retries, s.unfinished, s.start_offset, s.awaited_keys FROM due d;
    s.due_at := '-infinity';
    RETURN share_retries_save(s);
END
$$;
