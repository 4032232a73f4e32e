-- matching_jobs returns the rows of started_jobs that a filter selects in a queue, by partition and offset, from p_offset of
-- p_partition on. It reads only the partition p_only, unless that is null. The caller needs no more than p_count_max rows.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: those of started_partitions and started_jobs.
CREATE FUNCTION matching_jobs(
    p_queue bigint, p_group text, p_state text, p_only bigint, p_error text, p_failed_from timestamptz, p_failed_before timestamptz,
    p_partition bigint, p_offset bigint, p_count_max integer
) RETURNS TABLE (partition_id bigint, record_offset bigint, state text, deliveries bigint, failures integer, last_error text, until timestamptz, failed_at timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT u.id, j.*
      FROM (SELECT started_partitions(p_queue, p_group, p_partition) WHERE p_only IS NULL UNION ALL SELECT p_only WHERE p_only >= p_partition) u(id)
     CROSS JOIN LATERAL started_jobs(u.id, p_group, p_state, CASE WHEN u.id = p_partition THEN p_offset ELSE 0 END,
                                     CASE WHEN num_nonnulls(p_error, p_failed_from, p_failed_before) = 0 THEN p_count_max END) j
     WHERE filter_matches(COALESCE(j.last_error, CASE WHEN j.state = 'held' THEN letter_reason(NULL, j.deliveries, NULL, NULL) END), j.failed_at,
                          p_error, p_failed_from, p_failed_before)
$$;
