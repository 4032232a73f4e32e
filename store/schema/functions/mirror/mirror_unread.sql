-- mirror_unread finds a group whose next record in a queue is past the queue's retention, and returns
-- {group, partition, offset} or null. It skips a segment of which only a closing marker is unread.
-- queen/internal/segment/header.go defines the flags and the gap of the header's last entry.
--
-- Locks: none. Indexes: log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION mirror_unread(p_queue queues) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_expired CONSTANT timestamptz := CASE WHEN p_queue.retention_ms >= 0
        THEN clock_timestamp() - make_interval(secs => LEAST(p_queue.retention_ms, 3155760000000) / 1000.0) END;
BEGIN
    RETURN (
        SELECT jsonb_build_object('group', g.group_name, 'partition', p.number, 'offset', g.at)
          FROM log_partitions p
         CROSS JOIN LATERAL (SELECT CASE WHEN p_queue.retention_bytes >= 0 THEN retained_from(p.id, p_queue.retention_bytes) END AS kept_from OFFSET 0) t
         CROSS JOIN LATERAL (SELECT x.group_name, x.next_offset AS at FROM cursors x WHERE x.partition_id = p.id
                             UNION ALL
                             SELECT x.group_name, x.start_offset FROM share_progress x WHERE x.partition_id = p.id) g
         CROSS JOIN LATERAL (SELECT x.end_offset, x.created_at FROM log_segments x
                              WHERE x.partition_id = p.id AND x.end_offset >= g.at
                                AND (get_byte(x.header, octet_length(x.header) - 13) & 1 = 0 OR x.records > 1 AND g.at < x.end_offset
                                     - ('x' || encode(substr(x.header, octet_length(x.header) - 27, 4), 'hex'))::bit(32)::bigint)
                              ORDER BY x.end_offset LIMIT 1) s
         WHERE p_queue.cleanup_delete AND NOT p_queue.retention_disabled AND p.queue_id = p_queue.id
           AND g.at >= p.start_offset AND (s.created_at < v_expired OR s.end_offset < t.kept_from)
         LIMIT 1);
END
$$;
