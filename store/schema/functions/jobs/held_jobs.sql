-- held_jobs returns the held jobs of all groups. stored is false if the log has deleted the message, and the hold has yet to end.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: cursor_replays_held, share_retries_held and the primary keys; that of retries is read whole.
CREATE FUNCTION held_jobs() RETURNS TABLE (queue_id bigint, partition_id bigint, group_name text, record_offset bigint, stored boolean)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p.queue_id, j.partition_id, j.group_name, j.record_offset, j.replayed OR j.record_offset >= p.start_offset
      FROM (SELECT r.partition_id, r.group_name, r.record_offset, false AS replayed FROM retries r
             WHERE r.partition_id > 0 AND r.held
               AND (SELECT c.not_before FROM cursors c WHERE c.partition_id = r.partition_id AND c.group_name = r.group_name) = 'infinity'
             UNION ALL
            SELECT r.partition_id, r.group_name, r.record_offset, r.dead_segment IS NOT NULL FROM share_retries r WHERE r.held
             UNION ALL
            SELECT r.partition_id, r.group_name, r.record_offset, true FROM cursor_replays r WHERE r.due_at = 'infinity') j
     CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = j.partition_id LIMIT 1) p
     WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id)
$$;
