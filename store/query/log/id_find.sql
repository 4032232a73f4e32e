-- Looks for one id in the partitions of queue $1 with numbers from $2 to below $3.
-- $4 is the id's hash. $5 and $6 hold its halves if it looks like a generated id, and are
-- otherwise empty. Each partition reports the occurrence that is deduplicated longest.
-- A partition without one is listed only if it has messages whose ids were purged.
--
-- The search is the one that appends use, without its time limits.
-- Locks: none. Indexes: queues_pkey, log_partitions_queue_id_number_key, log_txns_pkey.
SELECT p.id, p.name, p.start_offset, p.txns_start, COALESCE(f.off, -1), f.created_at,
       CASE WHEN q.dedup_window_seconds > 0 AND f.until > clock_timestamp() AND n.end_offset - f.off < q.dedup_max_ids
            THEN f.until END
  FROM log_partitions p
 CROSS JOIN LATERAL (SELECT x.dedup_window_seconds, x.dedup_max_ids FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
 CROSS JOIN LATERAL (SELECT x.end_offset FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) n
  LEFT JOIN LATERAL (
        SELECT h.off, t.created_at,
               t.created_at + interval '1 millisecond'
                   * LEAST(q.dedup_window_seconds * 1000::bigint, NULLIF(t.ttls[(h.off - t.base_offset + 1)::integer], 0)) AS until
          FROM probe_1(p.id, p.txns_start - 1, n.end_offset + 1, '-infinity', '-infinity', ARRAY[$4::uuid],
                       1, '{1}', '{1}', $5::bigint[], $6::bigint[]) h
         CROSS JOIN LATERAL (SELECT x.base_offset, x.created_at, x.ttls FROM log_txns x
                              WHERE x.partition_id = p.id AND x.end_offset >= h.off ORDER BY x.end_offset LIMIT 1) t
         WHERE t.base_offset <= h.off
         ORDER BY until DESC, h.off DESC LIMIT 1
       ) f ON true
 WHERE p.queue_id = $1 AND p.number >= $2 AND p.number < $3
   AND (f.off IS NOT NULL OR p.start_offset < p.txns_start)
 ORDER BY p.number
