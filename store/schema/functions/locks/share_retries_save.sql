-- share_retries_save stores the summary of a group's share_retries, and returns s with it. The
-- caller has adjusted s.retries, and has lowered s.retry_at and s.retry_from for the rows it added.
-- The searches begin there, which skips the dead rows of earlier retries.
--
-- Locks: the caller holds that of share_lock. Indexes: share_retries_due and the primary keys.
CREATE FUNCTION share_retries_save(s share_progress) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE share_progress x
       SET retries = s.retries, replayed = s.replayed,
           retry_at = (SELECT r.due_at FROM share_retries r
                        WHERE s.retries > 0 AND r.partition_id = s.partition_id AND r.group_name = s.group_name
                          AND r.due_at >= s.retry_at AND r.due_at > '-infinity'
                        ORDER BY r.due_at LIMIT 1),
           retry_from = (SELECT r.record_offset FROM share_retries r
                          WHERE s.retries > 0 AND r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.record_offset >= s.retry_from
                          ORDER BY r.record_offset LIMIT 1)
     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.version = s.version
    RETURNING x.retry_at, x.retry_from INTO STRICT s.retry_at, s.retry_from;
    RETURN s;
END
$$;
