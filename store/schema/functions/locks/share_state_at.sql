-- share_state_at returns one row with a group's state in a partition at the time p_now, as the JSON form
-- of store.ShareState. A subscribed group without state is placed where it would start.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement. A statement for many
-- partitions then starts the plan only once, which costs more than running it.
--
-- Locks: none. Indexes: share_retries_due and the primary keys.
CREATE FUNCTION share_state_at(p_partition bigint, p_group text, p_now timestamptz) RETURNS TABLE (state json)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE((
        SELECT json_build_object(
                   'kind', CASE WHEN b.protocol <> 'none' THEN b.kind END,  -- as share_apply, so that a pop subscribes
                   'reset', s.reset_id, 'version', s.version, 'unfinished', s.unfinished, 'waiting', s.retries,
                   'start', GREATEST(p.start_offset, LEAST(s.start_offset, s.retry_from)),
                   'next', GREATEST(p.start_offset, COALESCE(s.next_offset,
                               CASE WHEN b.created_at > '-infinity' THEN first_after(p.id, b.created_at) END)),
                   'logStart', p.start_offset, 'logEnd', t.end_offset + 1, 'openFrom', t.open_from, 'lastAbort', t.last_abort,
                   'limits', CASE WHEN q.limited THEN to_json(limits_reached(p.queue_id, p_group, p.id, p_now)) END,
                   'storedEpoch', (SELECT c.epoch FROM cluster c), 'now', p_now,
                   'due', LEAST(CASE WHEN s.due_at > p_now THEN s.due_at END, CASE WHEN s.retry_at > p_now THEN s.retry_at END),
                   'available', CASE WHEN s.due_at <= p_now THEN ARRAY(
                       SELECT ARRAY[r.first_offset, r.last_offset] FROM share_ranges r
                        WHERE r.partition_id = p_partition AND r.group_name = p_group
                          AND r.last_offset >= s.start_offset AND r.last_offset < s.next_offset AND r.due_at <= p_now
                        ORDER BY r.last_offset LIMIT 1000) END,
                   'retries', CASE WHEN s.retry_at <= p_now THEN ARRAY(
                       SELECT ARRAY[r.record_offset, COALESCE(r.dead_segment, -1)] FROM share_retries r
                        WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.due_at BETWEEN s.retry_at AND p_now AND r.due_at > '-infinity'
                        ORDER BY r.due_at LIMIT 256) END,
                   'replays', CASE WHEN s.replayed AND s.due_at <= p_now THEN ARRAY(
                       SELECT ARRAY[r.last_offset, r.dead_segment] FROM share_ranges r
                        WHERE r.partition_id = p_partition AND r.group_name = p_group
                          AND r.last_offset >= s.start_offset AND r.last_offset < s.next_offset AND r.due_at <= p_now AND r.dead_segment IS NOT NULL
                        ORDER BY r.last_offset LIMIT 1000) END)
          FROM log_partitions p
         CROSS JOIN LATERAL (SELECT x.deleted_at, has_start_limits(x) AS limited FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
          LEFT JOIN LATERAL (SELECT x.kind, x.protocol, x.created_at FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = p_group LIMIT 1) b ON true
          LEFT JOIN LATERAL (SELECT x.* FROM share_progress x WHERE x.partition_id = p.id AND x.group_name = p_group
                              ORDER BY x.version DESC LIMIT 1) s ON true
          LEFT JOIN LATERAL (SELECT x.end_offset, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = p.id
                              ORDER BY x.end_offset DESC LIMIT 1) t ON true
         WHERE p.id = p_partition AND q.deleted_at IS NULL), '{"gone": true}')
$$;
