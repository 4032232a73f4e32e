-- unfinished returns a row if an HTTP group has unfinished messages in a partition, below the last
-- stable offset. The result is only a hint, because a claim checks again under its locks.
--   unknown   the group has neither a cursor here nor a subscription to the queue
--   ready_at  when a message can be delivered, if no consumer acts and the limits of the whole queue allow it; infinity if never
--   due_at    as in unfinished_partitions
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION unfinished(p_partition bigint, p_group text)
RETURNS TABLE (number integer, name text, log_start bigint, log_end bigint, unknown boolean, ready_at timestamptz, due_at timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p.number, p.name, p.start_offset, t.end_offset + 1, c.next_offset IS NULL AND b.created_at IS NULL,
           GREATEST(c.lease_until, LEAST(s.due_at, w.until), l.until),
           CASE WHEN d.until > statement_timestamp() AND COALESCE(s.unfinished, 0) = 0 THEN d.until ELSE '-infinity' END
      FROM (SELECT x.queue_id, x.number, x.name, x.start_offset FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.deleted_at, x.delay_seconds, x.partition_rate > 0 AS rated, NULLIF(x.max_leased_per_partition, 0) AS leased_max
                           FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
      LEFT JOIN LATERAL (SELECT x.created_at, x.kind FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = p_group LIMIT 1) b ON true
     CROSS JOIN LATERAL (SELECT x.end_offset, COALESCE(x.open_from, x.end_offset + 1) AS stable, x.created_at FROM log_txns x
                          WHERE x.partition_id = p_partition ORDER BY x.end_offset DESC LIMIT 1) t
      LEFT JOIN LATERAL (SELECT x.next_offset, x.lease_until, x.not_before, x.acked, x.replay_from, x.replay_at FROM cursors x
                          WHERE x.partition_id = p_partition AND x.group_name = p_group LIMIT 1) c ON true
      LEFT JOIN LATERAL (SELECT x.next_offset, x.unfinished, x.retries, x.due_at, x.retry_at FROM share_progress x
                          WHERE b.kind = 'unordered' AND x.partition_id = p_partition AND x.group_name = p_group
                          ORDER BY x.version DESC LIMIT 1) s ON true
     -- The first offset that the group has not completed, or if it is unordered, never acquired.
     CROSS JOIN LATERAL (SELECT GREATEST(p.start_offset, COALESCE(s.next_offset, c.next_offset, CASE
                                    WHEN t.created_at <= b.created_at THEN t.stable
                                    WHEN b.created_at > '-infinity' THEN first_after(p_partition, b.created_at) END)) AS next OFFSET 0) n
      LEFT JOIN LATERAL (SELECT COALESCE(merged_time_at(x.merged_offsets, x.merged_times, n.next), x.created_at)
                                + make_interval(secs => q.delay_seconds) AS at FROM log_segments x
                          WHERE q.delay_seconds > 0 AND x.partition_id = p_partition AND x.end_offset >= n.next
                          ORDER BY x.end_offset LIMIT 1) delayed ON true
     CROSS JOIN LATERAL (SELECT LEAST(CASE WHEN c.replay_from IS NOT NULL AND replay_is_next(c.replay_from, n.next, c.acked) THEN c.replay_at
                                           WHEN n.next < t.stable THEN GREATEST(delayed.at, c.not_before, '-infinity') END,
                                      s.retry_at, 'infinity') AS until) w
     CROSS JOIN LATERAL (SELECT CASE WHEN s.unfinished >= q.leased_max
                                          OR q.rated AND COALESCE(s.next_offset, c.next_offset) IS NOT NULL
                                             AND (n.next < t.stable OR s.unfinished > 0 OR s.retries > 0 OR c.replay_from IS NOT NULL)
                                     THEN (limits_reached(p.queue_id, p_group, p_partition, statement_timestamp(), false)).partition_until END AS until OFFSET 0) l
     -- Without a lease, no start can be taken back, so only time ends the wait for the partition's rate. Whole seconds keep the time the same in each call.
     CROSS JOIN LATERAL (SELECT GREATEST(w.until, CASE WHEN c.lease_until IS NULL THEN date_trunc('second', l.until) END) AS until) d
     WHERE q.deleted_at IS NULL AND (n.next < t.stable OR s.unfinished > 0 OR s.retries > 0 OR c.replay_from IS NOT NULL)
$$;
