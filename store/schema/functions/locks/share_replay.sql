-- share_replay is a step of dead_letters_replay. It makes a dead letter due for its share group or unordered group.
--
-- Locks: the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_replay(l dead_letters, p_kind text, p_key bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
    s     share_progress := share_lock(l.partition_id, l.group_name);
BEGIN
    INSERT INTO share_retries (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, key)
    VALUES (l.partition_id, l.group_name, l.record_offset, v_now, 0, CASE WHEN p_kind = 'unordered' THEN 0 END, l.segment_end, p_key);
    s.next_offset := GREATEST(s.next_offset, (SELECT p.start_offset FROM log_partitions p WHERE p.id = l.partition_id));
    s.replayed := true;
    s.retries := s.retries + 1;
    s.retry_at := LEAST(s.retry_at, v_now);
    s.retry_from := LEAST(s.retry_from, l.record_offset);
    PERFORM share_progress_write(share_retries_save(s));
END
$$;
