-- cursor_replay is a step of dead_letters_replay. It makes a dead letter due for its ordered group.
--
-- Locks: the caller holds the cursor's. Indexes: the primary keys.
CREATE FUNCTION cursor_replay(l dead_letters) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    INSERT INTO cursor_replays (partition_id, group_name, record_offset, letter, dead_segment, due_at)
    VALUES (l.partition_id, l.group_name, l.record_offset, l.id, l.segment_end, v_now);
    UPDATE cursors c SET replay_from = l.record_offset, replay_at = v_now
     WHERE c.partition_id = l.partition_id AND c.group_name = l.group_name AND (c.replay_from < l.record_offset) IS NOT TRUE;
END
$$;
