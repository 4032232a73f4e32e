-- share_due returns one row for a group's state in a partition:
--   due      share_sweep has work there. That includes delays that an older release has left in share_ranges
--   next_at  when its first record lock ends; null if there is none
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION share_due(p_partition bigint, p_group text) RETURNS TABLE (due boolean, next_at timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p.start_offset IS NULL OR s.rejected > 0 OR s.unfinished > 0 AND EXISTS (
               SELECT FROM share_ranges r
                WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset >= s.start_offset
                  AND CASE r.state WHEN 'acquired' THEN r.due_at <= statement_timestamp()
                      ELSE r.first_offset < p.start_offset AND r.dead_segment IS NULL OR r.due_at > statement_timestamp() END)
           OR s.retries > 0 AND s.retry_from < p.start_offset AND EXISTS (
               SELECT FROM share_retries r
                WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.dead_segment IS NULL
                  AND r.record_offset >= s.retry_from AND r.record_offset < p.start_offset OFFSET 0),
           CASE WHEN s.unfinished > 0 THEN (
               SELECT min(r.due_at) FROM share_ranges r
                WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset >= s.start_offset AND r.state = 'acquired') END
      FROM (SELECT x.* FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1) s
      LEFT JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p ON true
$$;
