-- replays_save updates a cursor after a change to its rows of cursor_replays, which start at p_from or later. It ends a
-- lease that has no running replay left, and returns the cursor.
--
-- Locks: the caller holds the cursor's. Indexes: cursor_replays_leased and the primary keys.
CREATE FUNCTION replays_save(c cursors, p_from bigint) RETURNS cursors
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    SELECT r.record_offset, r.due_at INTO c.replay_from, c.replay_at FROM cursor_replays r
     WHERE r.partition_id = c.partition_id AND r.group_name = c.group_name AND r.record_offset >= p_from ORDER BY r.record_offset LIMIT 1;
    IF c.lease_end < 0 AND NOT EXISTS (SELECT FROM leased_replays(c.lease_id, c.partition_id) r WHERE NOT r.late) THEN
        SELECT NULL, NULL, NULL INTO c.lease_id, c.lease_end, c.lease_until;
    END IF;
    UPDATE cursors x SET replay_from = c.replay_from, replay_at = c.replay_at, lease_id = c.lease_id, lease_end = c.lease_end, lease_until = c.lease_until
     WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name;
    RETURN c;
END
$$;
