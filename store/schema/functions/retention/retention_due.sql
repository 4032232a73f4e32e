-- retention_due returns a row for each of p_partitions that exists, in ascending id. Nothing is due
-- in a deleted queue, which deleted_sweep removes.
--   log_start    the offset to which the log start may rise, or null. By time it is at most p_segments
--                segments ahead
--   last_bytes   the size of the segments below log_start, if they are the partition's last and hold
--                at most p_segments offsets; otherwise null
--   old_ids      log_txns has a row besides its newest that is older than the dedup window, the completed retention
--                and p_keep_seconds
--   quiet        its newest row is that old
--   idle         partition_idle allows the partition's deletion
--   next_at      when time alone may make more of this due, or null. It has passed if a record is dated later
--                than it was stored, or is in an open transaction
--   consumable   it has messages that may be deleted once groups complete them
--   finished     every group has finished the messages below log_start. It is known only if the partition is consumable
--   lowest       if it is consumable: all awaited_groups have finished the offsets below it; otherwise 0
--   passed       they have finished or begun the offsets below it. segments_trim can delete between the two
--   version      where the two differ, a number that changes with the record locks of any group
--
-- By consumption, a segment may be deleted once awaited_groups have completed it, unless there are late_workers.
-- Time, size and consumption apply only with deletes_messages. Only segments that lie wholly below the last stable offset are deleted.
--
-- If nothing is due, it reads one row of the log and two of log_txns, however long they are:
-- created_at rises with the offset. An exceeded size costs about 20 more.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION retention_due(p_partitions bigint[], p_segments integer, p_keep_seconds integer)
RETURNS TABLE (
    partition_id bigint, queue_id bigint, log_start bigint, last_bytes bigint, old_ids boolean, quiet boolean, idle boolean,
    next_at timestamptz, consumable boolean, finished boolean, lowest bigint, passed bigint, version bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    SELECT p.id, p.queue_id, g.end_offset + 1,
           CASE WHEN g.end_offset = n.end_offset AND g.end_offset - f.base_offset < p_segments THEN g.total_size - f.total_size + f.size END,
           COALESCE(t.created_at + q.keep < v_now, false), COALESCE(n.created_at + q.keep < v_now, false), COALESCE(i.idle_at <= v_now, false),
           LEAST(f.created_at + q.retention,
                 t.created_at + q.keep, i.idle_at),
           COALESCE(f.end_offset IS NOT NULL AND q.deletes AND q.by_completion, false),
           COALESCE(g.end_offset < d.next_start, false), COALESCE(d.position, 0), COALESCE(d.passed, 0), COALESCE(d.version, 0)
      FROM unnest(p_partitions) u(id)
     CROSS JOIN LATERAL (SELECT x.id, x.queue_id, x.start_offset, x.txns_start FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
      LEFT JOIN LATERAL (
            SELECT x.*, CASE WHEN x.deletes AND x.retention_ms >= 0
                             -- At most a hundred years, because a timestamp overflow in one queue would fail the call for all.
                             THEN make_interval(secs => LEAST(x.retention_ms, 3155760000000) / 1000.0) END AS retention
              FROM (SELECT y.id, y.deleted_at, y.retention_ms, y.retention_bytes, y.delete_idle_partitions_seconds,
                           deletes_messages(y) AS deletes, deletes_completed(y) AS by_completion, queue_workers(y) || y.retention_groups AS named,
                           make_interval(secs => GREATEST(y.dedup_window_seconds, y.completed_retention_seconds, p_keep_seconds)) AS keep
                      FROM queues y WHERE y.id = p.queue_id LIMIT 1) x
             LIMIT 1
           ) q ON q.deleted_at IS NULL
      LEFT JOIN LATERAL (SELECT x.base_offset, x.end_offset, x.created_at, x.size, x.total_size FROM log_segments x
                          WHERE x.partition_id = p.id ORDER BY x.end_offset LIMIT 1) f ON q.id IS NOT NULL
      LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.open_from FROM log_txns x WHERE x.partition_id = p.id
                          ORDER BY x.end_offset DESC LIMIT 1) n ON true
      LEFT JOIN LATERAL (
            SELECT CASE WHEN f.end_offset < p.start_offset -- left by an interrupted round
                          OR f.created_at < v_now - q.retention THEN expired_to(p.id, p.start_offset, v_now - q.retention, p_segments) END AS next_start
            OFFSET 0
           ) s ON q.id IS NOT NULL
      LEFT JOIN LATERAL (
            -- A condition in ON would filter only after the function has run.
            SELECT CASE WHEN q.deletes AND q.retention_bytes >= 0
                        THEN retained_from(p.id, q.retention_bytes) END AS next_start
            OFFSET 0
           ) b ON q.id IS NOT NULL
      LEFT JOIN LATERAL (
            SELECT CASE WHEN m.position > f.end_offset THEN (SELECT m.position WHERE NOT EXISTS (SELECT FROM late_workers(p.id))) END AS next_start,
                   m.position, m.passed,
                   (SELECT sum((SELECT z.version FROM share_progress z WHERE z.partition_id = y.partition_id AND z.group_name = y.group_name
                                 ORDER BY z.version DESC LIMIT 1))::bigint
                      FROM share_partitions y WHERE m.passed > m.position AND y.partition_id = p.id) AS version
              FROM (SELECT min(c.lowest) AS position, min(c.next_offset) AS passed
                      FROM awaited_groups(q.id, p.id, q.named) r CROSS JOIN LATERAL group_position(p.id, r.group_name, r.since) c) m
             WHERE f.end_offset IS NOT NULL AND q.by_completion AND q.deletes
            OFFSET 0
           ) d ON true
      LEFT JOIN LATERAL (
            SELECT x.end_offset, x.total_size FROM log_segments x
             WHERE GREATEST(s.next_start, b.next_start, d.next_start) IS NOT NULL AND x.partition_id = p.id
               AND x.end_offset < LEAST(GREATEST(s.next_start, b.next_start, d.next_start),
                                        CASE WHEN n.open_from IS NOT NULL THEN GREATEST(n.open_from, p.start_offset) END)
             ORDER BY x.end_offset DESC LIMIT 1
           ) g ON true
      LEFT JOIN LATERAL (SELECT x.created_at FROM log_txns x
                          WHERE p.txns_start < n.end_offset AND x.partition_id = p.id AND x.end_offset >= p.txns_start AND x.end_offset < n.end_offset
                          ORDER BY x.end_offset LIMIT 1) t ON true
      LEFT JOIN LATERAL (SELECT CASE WHEN q.delete_idle_partitions_seconds > 0 AND f.end_offset IS NULL
                                     THEN (SELECT y.idle_at FROM partition_idle(p.id, p_keep_seconds) y) END AS idle_at OFFSET 0) i ON true
     ORDER BY p.id;
END
$$;
