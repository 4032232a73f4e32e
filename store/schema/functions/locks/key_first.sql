-- key_first returns the lowest record of a key in share_retries, if any. blocked is true if the record waits only for its key.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement. The calling function must set
-- enable_sort to off. A plan that is made before the table has statistics may otherwise read and sort all rows of the group.
--
-- Locks: none. Index: share_retries_key.
CREATE FUNCTION key_first(s share_progress, p_key bigint) RETURNS TABLE (row_id tid, record_offset bigint, blocked boolean)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.ctid, r.record_offset, r.due_at IS NULL AND NOT r.held FROM share_retries r
     WHERE s.retries > 0 AND r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.key BETWEEN p_key AND p_key AND r.record_offset >= s.retry_from
     ORDER BY r.key, r.record_offset LIMIT 1  -- a range and an order, so that the plan uses the index on the key
$$;
