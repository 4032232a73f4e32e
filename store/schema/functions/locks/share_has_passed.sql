-- share_has_passed reports whether a group's record locks have no trace of an offset, so that it can be replayed. A job can be finished
-- and still be there: canceled ahead of the group, or rejected and not yet swept. It returns one row.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none; the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_has_passed(p_partition bigint, p_group text, p_offset bigint) RETURNS TABLE (passed boolean)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (p_offset < s.next_offset OR p_offset < (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition))
           AND (s.unfinished + s.retries = 0 OR NOT share_unfinished(s, p_offset))
      FROM share_progress s WHERE s.partition_id = p_partition AND s.group_name = p_group ORDER BY s.version DESC LIMIT 1
$$;
