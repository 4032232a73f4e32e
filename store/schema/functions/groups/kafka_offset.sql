-- kafka_offset returns a row with the offset from which a Kafka consumer group reads a partition: its
-- cursor, or else the oldest message if kafka_groups says so or the group is in worker_groups and has no record locks.
-- Without a row, its auto.offset.reset decides. The columns are those of cursors. committed_at is null for a start.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION kafka_offset(p_partition bigint, p_group text)
RETURNS TABLE (next_offset bigint, committed bigint, leader_epoch integer, metadata bytea, committed_at timestamptz, kafka boolean)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE(c.next_offset, p.start_offset), COALESCE(c.committed, c.next_offset, p.start_offset),
           COALESCE(c.leader_epoch, -1), COALESCE(c.metadata, ''),
           (SELECT l.committed_at FROM last_commit(c.committed_at, c.commit_set) l), COALESCE(c.kafka, false)
      FROM (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = p_partition LIMIT 1) p
      LEFT JOIN LATERAL (SELECT x.* FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group LIMIT 1) c ON true
     WHERE c.next_offset IS NOT NULL
        OR p_partition > (SELECT k.last_partition FROM kafka_groups(p.queue_id) k WHERE k.group_name = p_group)
        OR (SELECT p_group = ANY (q.worker_groups) FROM queues q WHERE q.id = p.queue_id)
           AND (SELECT b.kind = 'ordered' FROM subscriptions b WHERE b.queue_id = p.queue_id AND b.group_name = p_group) IS NOT FALSE
$$;
