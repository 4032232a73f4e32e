-- share_progress_write stores s as the next version of the group's progress, with a new summary of its ranges, and returns it.
--
-- Locks: the caller holds that of share_lock. Indexes: share_progress_pkey, share_ranges_pkey.
CREATE FUNCTION share_progress_write(s share_progress) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE share_progress x
       SET version = s.version + 1, reset_id = s.reset_id, next_offset = s.next_offset, acked_at = s.acked_at,
           (start_offset, unfinished, rejected, due_at) = (
               SELECT COALESCE(min(r.first_offset), s.next_offset), COALESCE(sum(r.last_offset - r.first_offset + 1), 0),
                      COALESCE(sum(r.last_offset - r.first_offset + 1) FILTER (WHERE r.state = 'rejected'), 0), min(r.due_at)
                 FROM share_ranges r
                WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name
                  AND r.last_offset >= s.start_offset AND r.last_offset < s.next_offset)
     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.version = s.version
    RETURNING x.* INTO STRICT s;
    RETURN s;
END
$$;
