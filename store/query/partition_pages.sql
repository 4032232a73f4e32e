-- Operations that visit all partitions of a queue, a page at a time.

-- name: partition_page
-- The first @limit partitions of @queue from number @from on, with their watermarks. Numbers may have gaps.
-- Indexes: log_partitions_queue_id_number_key, log_txns_pkey.
SELECT p.id, p.queue_id, p.number, p.name, p.start_offset, COALESCE(t.next_offset, p.start_offset)
  FROM (SELECT x.* FROM log_partitions x WHERE x.queue_id = @queue AND x.number >= @from ORDER BY x.number LIMIT @limit) p
  LEFT JOIN LATERAL (SELECT x.end_offset + 1 AS next_offset FROM log_txns x WHERE x.partition_id = p.id
                      ORDER BY x.end_offset DESC LIMIT 1) t ON true
 ORDER BY p.number

-- name: segments_at_time
-- For each of @partitions, the first segment at or above its log start whose running maximum timestamp is at least its
-- time in @times, if there is one. i is the index in @partitions, from 1. The header and the data are null if together
-- they exceed @bytes_max bytes.
--
-- max_timestamp never decreases along the log, so this is a binary search. Each step reads the first segment that ends at or
-- above the middle. The end offsets from lo to hi are still unchecked, and best is the lowest that is known to qualify.
-- Indexes: log_partitions_pkey, log_segments_pkey (about 20 lookups for a million offsets).
SELECT u.i, g.partition_id, g.end_offset, g.base_offset, g.created_at, g.max_timestamp, g.leader_epoch, g.records, g.size,
       CASE WHEN g.small THEN g.header END, CASE WHEN g.small THEN g.data END
  FROM unnest(@partitions::bigint[], @times::bigint[]) WITH ORDINALITY u(id, wanted, i)
 CROSS JOIN LATERAL (SELECT x.end_offset, x.max_timestamp FROM log_segments x WHERE x.partition_id = u.id
                      ORDER BY x.end_offset DESC LIMIT 1) l
 CROSS JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
 CROSS JOIN LATERAL (
        WITH RECURSIVE search AS (
            SELECT p.start_offset AS lo, l.end_offset - 1 AS hi, l.end_offset AS best
             WHERE l.end_offset >= p.start_offset AND l.max_timestamp >= u.wanted
            UNION ALL
            SELECT CASE WHEN m.max_timestamp < u.wanted THEN m.end_offset + 1 ELSE s.lo END,
                   CASE WHEN m.max_timestamp < u.wanted THEN s.hi ELSE (s.lo + s.hi) / 2 - 1 END,
                   CASE WHEN m.max_timestamp < u.wanted THEN s.best ELSE m.end_offset END
              FROM search s
             CROSS JOIN LATERAL (SELECT x.end_offset, x.max_timestamp FROM log_segments x
                                  WHERE x.partition_id = u.id AND x.end_offset >= (s.lo + s.hi) / 2
                                  ORDER BY x.end_offset LIMIT 1) m
             WHERE s.lo <= s.hi
        )
        SELECT s.best FROM search s WHERE s.lo > s.hi LIMIT 1) b
 CROSS JOIN LATERAL (SELECT x.*, octet_length(x.header) + octet_length(x.data) <= @bytes_max AS small FROM log_segments x
                      WHERE x.partition_id = u.id AND x.end_offset >= b.best ORDER BY x.end_offset LIMIT 1) g

-- name: newest_timestamps
-- The running maximum timestamp at the end of each partition, in order. It is 0 for a partition without segments.
-- Locks: none. Indexes: log_segments_pkey.
SELECT COALESCE((SELECT x.max_timestamp FROM log_segments x WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1), 0)
  FROM unnest(@partitions::bigint[]) WITH ORDINALITY u(id, i) ORDER BY u.i

-- name: logs_purge
-- The call of logs_purge.
SELECT logs_purge(@partitions, @before)
