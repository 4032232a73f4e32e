-- trimmable_offsets returns the offsets from p_from to below p_before whose records may be deleted although the log start cannot pass them.
-- All awaited_groups have finished them, and a rejected record has its dead letter. It returns none where retention_due deletes nothing
-- by consumption, and none in a compacted queue, where a missing tombstone would revive an older value.
--
-- The partition's last offset stays, so that a read below the log's end always finds a segment. So do open transactions, and abort
-- markers, because deleting one deletes its row of log_aborts.
--
-- Locks: none. It is stable, because a record moves between share_ranges and share_retries. Indexes: the primary keys.
CREATE FUNCTION trimmable_offsets(p_partition bigint, p_from bigint, p_before bigint) RETURNS int8multirange
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue bigint;
    v_named text[];
BEGIN
    SELECT q.id, queue_workers(q) || q.retention_groups INTO v_queue, v_named
      FROM log_partitions p CROSS JOIN LATERAL (SELECT x.* FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
     WHERE p.id = p_partition AND q.deleted_at IS NULL AND deletes_messages(q) AND NOT q.cleanup_compact AND deletes_completed(q);
    IF NOT FOUND OR EXISTS (SELECT FROM late_workers(p_partition)) THEN
        RETURN '{}';
    END IF;
    RETURN int8multirange(int8range(p_from, p_before)) - (
        SELECT range_agg(k.offsets)
          FROM ((SELECT int8range(LEAST(t.end_offset, t.open_from), NULL) FROM log_txns t WHERE t.partition_id = p_partition ORDER BY t.end_offset DESC LIMIT 1)
                 UNION ALL
                SELECT int8range(a.marker_offset, a.marker_offset + 1) FROM log_aborts a
                 WHERE a.partition_id = p_partition AND a.marker_offset >= p_from AND a.marker_offset < p_before
                 UNION ALL
                SELECT u.offsets FROM awaited_groups(v_queue, p_partition, v_named) g
                 CROSS JOIN LATERAL group_position(p_partition, g.group_name, g.since) c
                 CROSS JOIN LATERAL (
                        SELECT int8range(c.next_offset, NULL)
                        UNION ALL
                        SELECT int8range(r.first_offset, r.last_offset + 1) FROM share_ranges r
                         WHERE r.partition_id = p_partition AND r.group_name = g.group_name AND r.last_offset >= GREATEST(p_from, c.lowest)
                        UNION ALL
                        SELECT int8range(r.record_offset, r.record_offset + 1) FROM share_retries r
                         WHERE r.partition_id = p_partition AND r.group_name = g.group_name AND r.record_offset >= p_from AND r.record_offset < p_before
                        UNION ALL
                        SELECT int8range(r.record_offset, r.record_offset + 1) FROM cursor_replays r
                         WHERE r.partition_id = p_partition AND r.group_name = g.group_name AND r.record_offset >= p_from AND r.record_offset < p_before
                        OFFSET 0) u(offsets)) k(offsets));
END
$$;
