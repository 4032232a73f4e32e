-- acquired_ranges returns a group's ranges in a partition that are locked, or whose locks have just expired. The scan
-- begins at the lowest unfinished offset, which skips the dead rows of finished ranges.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION acquired_ranges(p_partition bigint, p_group text) RETURNS SETOF share_ranges
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.* FROM share_ranges r
     WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.state = 'acquired'
       AND r.last_offset >= (SELECT s.start_offset FROM share_progress s WHERE s.partition_id = p_partition AND s.group_name = p_group
                              ORDER BY s.version DESC LIMIT 1)
$$;
