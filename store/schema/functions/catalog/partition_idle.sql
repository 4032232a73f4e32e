-- partition_idle returns a row if a partition of a queue that deletes idle partitions holds no
-- message, record lock, retry, dead letter or result. idle_at is when it may be deleted:
--   - its last append is older than the dedup window, the completed retention and p_keep_seconds (the time for retries);
--   - for the queue's delete_idle_partitions_seconds, nothing was written, leased or committed. The period of
--     maxRatePerPartition adds to that, because a new partition of the same name would not know its starts.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: dead_letters_place and the primary keys.
CREATE FUNCTION partition_idle(p_partition bigint, p_keep_seconds integer) RETURNS TABLE (idle_at timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT GREATEST(GREATEST(p.created_at, t.created_at) + make_interval(secs => GREATEST(q.idle, q.dedup_window_seconds, q.completed_retention_seconds, p_keep_seconds)),
                    GREATEST(c.active_at, s.active_at) + make_interval(secs => q.idle::bigint + q.partition_rate_seconds))
      FROM (SELECT x.queue_id, x.start_offset, x.created_at FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.delete_idle_partitions_seconds AS idle, x.dedup_window_seconds, x.completed_retention_seconds, x.partition_rate_seconds, x.deleted_at
                           FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
      LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.open_from FROM log_txns x WHERE x.partition_id = p_partition
                          ORDER BY x.end_offset DESC LIMIT 1) t ON true
     CROSS JOIN LATERAL (SELECT max(GREATEST(x.committed_at, x.lease_until, x.not_before)) AS active_at FROM cursors x WHERE x.partition_id = p_partition) c
     CROSS JOIN LATERAL (SELECT max(x.acked_at) AS active_at, bool_or(x.unfinished > 0 OR x.retries > 0) AS holds
                           FROM share_progress x WHERE x.partition_id = p_partition) s
     WHERE q.idle > 0 AND q.deleted_at IS NULL AND p.start_offset > COALESCE(t.end_offset, -1) AND t.open_from IS NULL AND s.holds IS NOT TRUE
       AND COALESCE((SELECT true FROM log_segments x WHERE x.partition_id = p_partition ORDER BY x.end_offset LIMIT 1),
                    (SELECT true FROM dead_letters x WHERE x.partition_id = p_partition ORDER BY x.record_offset LIMIT 1),
                    (SELECT true FROM dead_segments x WHERE x.partition_id = p_partition ORDER BY x.end_offset LIMIT 1),
                    (SELECT true FROM job_results x WHERE x.partition_id = p_partition ORDER BY x.group_name LIMIT 1)) IS NULL
$$;
