-- The fields of store.MergeState for $3 passes over up to $2 partitions after id $1. A pass
-- starts again after each compaction, which leaves small rows in PostgreSQL.
-- Indexes: the primary keys.
SELECT p.id, s.pass, m.next_offset, k.compaction, now(), g.segments, COALESCE(g.oldest, now()),
       CASE WHEN g.segments > 0 THEN q.configs END, q.retention_ms, k.clean_to, k.below
  FROM (SELECT x.id, x.queue_id, x.start_offset FROM log_partitions x WHERE x.id > $1 ORDER BY x.id LIMIT $2) p
 CROSS JOIN LATERAL (SELECT x.configs, x.retention_ms, x.cleanup_compact, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
  LEFT JOIN LATERAL (SELECT x.* FROM log_compactions x WHERE x.partition_id = p.id LIMIT 1) c ON true
 CROSS JOIN LATERAL (
       SELECT concat_ws('/', c.clean_to, c.clean_bytes, extract(epoch FROM c.tombstones_due)) AS compaction, COALESCE(c.clean_to, 0) AS clean_to,
              LEAST(CASE WHEN q.deleted_at IS NOT NULL THEN 0 WHEN q.cleanup_compact THEN COALESCE(c.clean_to, 0) END,
                    COALESCE((SELECT COALESCE(x.open_from, x.end_offset + 1) FROM log_txns x
                               WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1), 0)) AS below
       OFFSET 0) k
 CROSS JOIN generate_series(0, $3::integer - 1) s(pass)
 CROSS JOIN LATERAL (
       SELECT GREATEST(p.start_offset, (SELECT x.next_offset FROM log_merges x
                                         WHERE x.partition_id = p.id AND x.pass = s.pass AND x.compaction = k.compaction)) AS next_offset
       OFFSET 0) m
 CROSS JOIN LATERAL (
       SELECT count(*) AS segments, min(COALESCE(y.merged_times[1], y.created_at)) AS oldest
         FROM (SELECT x.merged_times, x.created_at FROM log_segments x
                WHERE x.partition_id = p.id AND x.end_offset >= m.next_offset AND x.end_offset < k.below
                ORDER BY x.end_offset LIMIT 2) y) g
 ORDER BY p.id, s.pass
