-- checkpoint_rows returns up to p_limit of a group's rows of unfinished_partitions in ascending order: those after
-- (p_after_due, p_after_partition) that are due by p_until. p_rows_from is the column of the checkpoint, or null
-- without one. A row at that time is due even if the clock has gone back. A null p_after_due selects no row.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: unfinished_partitions_pkey.
CREATE FUNCTION checkpoint_rows(
    p_queue bigint, p_group text, p_rows_from timestamptz, p_after_due timestamptz, p_after_partition bigint, p_until timestamptz, p_limit integer
) RETURNS SETOF unfinished_partitions
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    (SELECT x.* FROM unfinished_partitions x
      WHERE p_after_due = '-infinity' AND x.queue_id = p_queue AND x.group_name = p_group AND x.due_at = '-infinity' AND x.partition_id > p_after_partition
      ORDER BY x.partition_id LIMIT p_limit)
     UNION ALL
    (SELECT x.* FROM unfinished_partitions x
      WHERE p_after_due IS NOT NULL AND x.queue_id = p_queue AND x.group_name = p_group AND x.due_at <= GREATEST(p_until, p_rows_from)
        AND (x.due_at, x.partition_id) > (GREATEST(p_after_due, p_rows_from, 'epoch'),
                                          CASE WHEN p_after_due >= GREATEST(p_rows_from, 'epoch') THEN p_after_partition ELSE 0 END)
      ORDER BY x.due_at, x.partition_id LIMIT p_limit)
     ORDER BY due_at, partition_id LIMIT p_limit
$$;
