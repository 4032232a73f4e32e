-- job_unfinished reports whether a group has yet to finish a message: it waits, runs, is held or awaits a retry. A dead letter is
-- finished, and so is a deleted message, unless it is still leased or was replayed. Job states, deduplication and
-- replays all use this rule.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION job_unfinished(p_partition bigint, p_group text, p_offset bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    k record;
BEGIN
    SELECT g.lowest, GREATEST(g.next_offset, p.start_offset) AS next, g.acked INTO k FROM log_partitions p
      LEFT JOIN LATERAL (SELECT x.created_at FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = p_group LIMIT 1) b ON true
     CROSS JOIN LATERAL group_position(p.id, p_group, b.created_at) g
     WHERE p.id = p_partition;
    IF NOT FOUND OR p_offset < k.lowest THEN
        RETURN false;
    ELSIF p_offset >= k.next THEN
        RETURN p_offset <> ALL (k.acked) OR is_replayed(p_partition, p_group, p_offset);
    END IF;
    RETURN EXISTS (SELECT FROM started_jobs(p_partition, p_group, NULL, p_offset, 1) j WHERE j.record_offset = p_offset AND j.state NOT IN ('dead', 'finished'));
END
$$;
