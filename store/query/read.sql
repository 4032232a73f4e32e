-- Reading the log: segments, watermarks, sizes and producer state.

-- name: segment_read
-- The watermarks of partitions and their segments from an offset on. Both come from one snapshot, so no segment lies at or
-- above the returned next offset.
--
-- Span i reads @partitions[i] from @offsets[i], up to @sizes[i] bytes. @bytes_max limits the bytes of all spans. A span's first segment
-- may exceed @sizes[i], and the result's first segment may also exceed @bytes_max. An offset below the log start gets only watermarks,
-- and a partition that does not exist gets no row.
--
-- With @committed, only segments with a wanted offset below the last stable offset are read, and a span may have one more row, with
-- only the aborted transactions that overlap its segments.
--
-- All spans advance together, a segment at a time, until the unfinished ones have @bytes_max bytes or about 50,000 rows in total.
-- Otherwise a thousand spans could read a thousand times the limit. The first spans may therefore get less than would fit.
--
-- Rows are ordered by i, from 1. A span's watermarks come first, with a null end_offset, and then its segments in order.
-- The data stays a TOAST pointer until a row is chosen.
-- Indexes: log_partitions_pkey, log_txns_pkey, log_segments_pkey (one lookup per segment).
WITH RECURSIVE marked AS MATERIALIZED (
    SELECT s.i, s.partition_id, s.from_offset, s.bytes_max, p.start_offset, COALESCE(t.next_offset, 0) AS next_offset,
           t.open_from, t.last_abort, CASE WHEN @committed::boolean THEN t.open_from END AS stop,
           CASE WHEN @committed AND t.last_abort >= s.from_offset THEN s.from_offset END AS aborts_from
      FROM unnest(@partitions::bigint[], @offsets::bigint[], @sizes::bigint[]) WITH ORDINALITY s(partition_id, from_offset, bytes_max, i)
      CROSS JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = s.partition_id LIMIT 1) p
      LEFT JOIN LATERAL (SELECT x.end_offset + 1 AS next_offset, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = s.partition_id
                          ORDER BY x.end_offset DESC LIMIT 1) t ON true
), walk AS (
    SELECT m.i, m.stop, m.aborts_from, m.bytes_max, g.size::bigint AS bytes, 1 AS level, g.*
      FROM marked m
      CROSS JOIN LATERAL (SELECT x.* FROM log_segments x
                           WHERE x.partition_id = m.partition_id AND x.end_offset >= m.from_offset
                           ORDER BY x.end_offset LIMIT 1) g
     WHERE m.from_offset >= m.start_offset AND (m.stop IS NULL OR GREATEST(m.from_offset, g.base_offset) < m.stop)
    UNION ALL
    SELECT w.i, w.stop, w.aborts_from, w.bytes_max, w.bytes + g.size, w.level + 1, g.*
      FROM (SELECT v.*, sum(v.bytes::float8) OVER () AS bytes_now, count(*) OVER () * v.level AS rows_now FROM walk v) w
      CROSS JOIN LATERAL (SELECT x.* FROM log_segments x
                           WHERE x.partition_id = w.partition_id AND x.end_offset > w.end_offset
                           ORDER BY x.end_offset LIMIT 1) g
     WHERE w.bytes + g.size <= LEAST(w.bytes_max, @bytes_max::bigint)
       AND w.bytes_now < @bytes_max AND w.rows_now < 50000 AND (w.stop IS NULL OR g.base_offset < w.stop)
), chosen AS (
    SELECT w.*, sum(w.size) OVER (ORDER BY w.i, w.end_offset) AS bytes_all,
           row_number() OVER (ORDER BY w.i, w.end_offset) AS n
      FROM walk w
)
SELECT m.i, m.start_offset, m.next_offset, m.partition_id, NULL::bigint AS end_offset, NULL::bigint, NULL::timestamptz,
       NULL::bigint, NULL::integer, NULL::integer, NULL::integer, NULL::bytea, NULL::bytea, m.open_from, m.last_abort, NULL::bigint[]
  FROM marked m
UNION ALL
SELECT c.i, NULL, NULL, c.partition_id, c.end_offset, c.base_offset, c.created_at,
       c.max_timestamp, c.leader_epoch, c.records, c.size, c.header, c.data, NULL, NULL, NULL
  FROM chosen c WHERE c.n = 1 OR c.bytes_all <= @bytes_max
UNION ALL
SELECT w.i, NULL, NULL, w.partition_id, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL,
       aborted_transactions(w.partition_id, w.aborts_from, max(w.end_offset))
  FROM walk w WHERE @committed AND w.aborts_from IS NOT NULL GROUP BY w.i, w.partition_id, w.aborts_from
 ORDER BY 1, 5 NULLS FIRST

-- name: mark_list
-- The watermarks of @partitions, and the leader epoch of each one's newest
-- segment (-1 for none). i is the position in @partitions, from 1.
-- Indexes: log_partitions_pkey, log_txns_pkey, log_segments_pkey (one lookup each per partition).
SELECT s.i, p.start_offset, COALESCE(t.next_offset, 0), COALESCE(g.leader_epoch, -1), t.open_from, t.last_abort
  FROM unnest(@partitions::bigint[]) WITH ORDINALITY s(partition_id, i)
  CROSS JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = s.partition_id LIMIT 1) p
  LEFT JOIN LATERAL (SELECT x.end_offset + 1 AS next_offset, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = s.partition_id
                      ORDER BY x.end_offset DESC LIMIT 1) t ON true
  LEFT JOIN LATERAL (SELECT x.leader_epoch FROM log_segments x WHERE x.partition_id = s.partition_id
                      ORDER BY x.end_offset DESC LIMIT 1) g ON true

-- name: segment_headers
-- The end offsets and headers of @partition's segments from offset @from on, in order. It stops once it has @bytes_max bytes of headers
-- or @rows_max segments, but always returns the first. It does not read their data.
-- Index: log_segments_pkey (one lookup per segment).
WITH RECURSIVE walk AS (
    SELECT octet_length(g.header)::bigint AS bytes, 1 AS n, g.end_offset, g.header
      FROM (SELECT x.end_offset, x.header FROM log_segments x
             WHERE x.partition_id = @partition AND x.end_offset >= @from
             ORDER BY x.end_offset LIMIT 1) g
    UNION ALL
    SELECT w.bytes + octet_length(g.header), w.n + 1, g.end_offset, g.header
      FROM walk w
     CROSS JOIN LATERAL (SELECT x.end_offset, x.header FROM log_segments x
                          WHERE x.partition_id = @partition AND x.end_offset > w.end_offset
                          ORDER BY x.end_offset LIMIT 1) g
     WHERE w.bytes < @bytes_max AND w.n < @rows_max
)
SELECT w.end_offset, w.header FROM walk w ORDER BY w.end_offset

-- name: epoch_end
-- The largest leader epoch at or below @epoch in @partition, and its end: the base offset of the first segment of a later epoch,
-- or the next offset. If no segment of such an epoch is left, the epoch is @epoch itself, as in Kafka, so that clients do not
-- mistake retention or compaction for truncation. A partition without segments gets no row.
--
-- Epochs never decrease along the log, so this is a binary search, as in the statement segments_at_time.
-- Indexes: log_txns_pkey, log_segments_pkey (about 20 lookups for a million offsets).
WITH RECURSIVE ends AS MATERIALIZED (
    SELECT a.end_offset AS first, z.end_offset AS last
      FROM (SELECT x.end_offset FROM log_segments x WHERE x.partition_id = @partition ORDER BY x.end_offset LIMIT 1) a,
           (SELECT x.end_offset FROM log_segments x WHERE x.partition_id = @partition ORDER BY x.end_offset DESC LIMIT 1) z
), search AS (
    SELECT e.first AS lo, e.last AS hi, NULL::bigint AS best FROM ends e
    UNION ALL
    SELECT CASE WHEN g.leader_epoch <= @epoch::integer THEN g.end_offset + 1 ELSE s.lo END,
           CASE WHEN g.leader_epoch <= @epoch::integer THEN s.hi ELSE (s.lo + s.hi) / 2 - 1 END,
           CASE WHEN g.leader_epoch <= @epoch::integer THEN s.best ELSE g.end_offset END
      FROM search s
      CROSS JOIN LATERAL (SELECT x.end_offset, x.leader_epoch FROM log_segments x
                           WHERE x.partition_id = @partition AND x.end_offset >= (s.lo + s.hi) / 2
                           ORDER BY x.end_offset LIMIT 1) g
     WHERE s.lo <= s.hi
), found AS (
    SELECT s.best FROM search s WHERE s.lo > s.hi
)
SELECT COALESCE(b.leader_epoch, @epoch::integer),
       COALESCE((SELECT x.base_offset FROM log_segments x WHERE x.partition_id = @partition AND x.end_offset = f.best),
                (SELECT x.end_offset + 1 FROM log_txns x WHERE x.partition_id = @partition ORDER BY x.end_offset DESC LIMIT 1))
  FROM found f
  LEFT JOIN LATERAL (SELECT x.leader_epoch FROM log_segments x
                      WHERE x.partition_id = @partition AND x.end_offset < COALESCE(f.best, 9223372036854775807)
                      ORDER BY x.end_offset DESC LIMIT 1) b ON true

-- name: segment_gapless
-- For each partition @partitions, the end of the run of offsets from @from on that hold one message each. It
-- covers at most @limit segments that end below @to, and stops at one that has lost records or has
-- transactional batches (header version 2, or flag 1 of version 3). Index: log_segments_pkey.
SELECT COALESCE(r.first_gap, r.last_end + 1, u.first)
  FROM unnest(@partitions::bigint[], @from::bigint[], @to::bigint[]) WITH ORDINALITY u(id, first, below, i)
 CROSS JOIN LATERAL (
       SELECT min(s.expected) FILTER (WHERE s.base_offset > s.expected OR NOT s.plain) AS first_gap, max(s.end_offset) AS last_end
         FROM (SELECT x.base_offset, x.end_offset,
                      COALESCE(lag(x.end_offset) OVER (ORDER BY x.end_offset) + 1, u.first) AS expected,
                      x.records = x.end_offset - x.base_offset + 1
                      AND CASE get_byte(x.header, 0) WHEN 1 THEN true WHEN 3 THEN get_byte(x.header, 6) & 1 = 0 ELSE false END AS plain
                 FROM log_segments x
                WHERE x.partition_id = u.id AND x.end_offset >= u.first AND x.end_offset < u.below
                ORDER BY x.end_offset LIMIT @limit) s) r
 ORDER BY u.i

-- name: partition_changes
-- Up to @limit partitions of @queue from number @from on, with the last offset and the time of their last write.
-- Unless @since is null, only partitions that were written at or after @since are listed.
-- Indexes: log_partitions_queue_id_number_key, log_txns_pkey (one lookup per partition).
SELECT p.id, p.number, p.name, p.start_offset, COALESCE(t.end_offset, -1), t.created_at
  FROM log_partitions p
  LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at FROM log_txns x WHERE x.partition_id = p.id
                      ORDER BY x.end_offset DESC LIMIT 1) t ON true
 WHERE p.queue_id = @queue AND p.number >= @from AND (@since::timestamptz IS NULL OR t.created_at >= @since)
 ORDER BY p.number
 LIMIT @limit

-- name: safe_time
-- A time such that every later read sees all writes stamped before it. A write gets its timestamp after it has taken its
-- locks, so its transaction has begun and has an id by then. A transaction that has no id yet will stamp its writes later
-- than now. Brokers must be able to see each other's transactions:
-- they share one database user, or have pg_read_all_stats.
-- An open Kafka transaction hides records, so the result is not after its start either.
SELECT LEAST(statement_timestamp(), min(a.xact_start), (SELECT min(t.started_at) FROM transactional_ids t WHERE t.state = 'Ongoing'))
  FROM pg_stat_activity a
 WHERE a.backend_xid IS NOT NULL AND a.datname = current_database()

-- name: safe_time_horizon
-- The input of SafeTime without pg_stat_activity: a time, a new transaction id, and the
-- oldest id that may be running. A write gets its id before its timestamp, so all writes
-- stamped before the time have lower ids than the new one. See also the statement safe_time.
SELECT statement_timestamp(), pg_current_xact_id()::text::bigint, pg_snapshot_xmin(pg_current_snapshot())::text::bigint,
       (SELECT min(t.started_at) FROM transactional_ids t WHERE t.state = 'Ongoing')

-- name: size_list
-- The bytes that each of @partitions holds from its log start on. The running totals give the size, except in the
-- compacted or trimmed range, whose segments are added up. i is the position in @partitions, from 1.
-- Indexes: log_partitions_pkey, log_segments_pkey, log_compactions_pkey, log_trims_pkey.
SELECT s.i, (COALESCE(n.total_size - f.total_size + f.size, 0) + COALESCE(k.size, 0))::bigint
  FROM unnest(@partitions::bigint[]) WITH ORDINALITY s(partition_id, i)
 CROSS JOIN LATERAL (SELECT x.start_offset,
                            GREATEST(x.start_offset, (SELECT c.clean_to FROM log_compactions c WHERE c.partition_id = x.id), trimmed_to(x.id)) AS exact_from
                       FROM log_partitions x WHERE x.id = s.partition_id LIMIT 1) p
  LEFT JOIN LATERAL (SELECT x.total_size FROM log_segments x WHERE x.partition_id = s.partition_id
                      ORDER BY x.end_offset DESC LIMIT 1) n ON true
  LEFT JOIN LATERAL (SELECT x.size, x.total_size FROM log_segments x
                      WHERE x.partition_id = s.partition_id AND x.end_offset >= p.exact_from
                      ORDER BY x.end_offset LIMIT 1) f ON true
  LEFT JOIN LATERAL (SELECT sum(x.size) AS size FROM log_segments x
                      WHERE x.partition_id = s.partition_id AND x.end_offset >= p.start_offset
                        AND x.end_offset < p.exact_from) k ON true

-- name: producer_list
-- The idempotent producers of @partition that wrote in the last @seconds seconds, by
-- id, at most @limit: epoch, last sequence and time, from each producer's newest row.
-- A producer with an open transaction is always listed, with its first offset.
-- Indexes: producers_pkey, transaction_partitions_open.
SELECT DISTINCT ON (r.producer_id) r.producer_id, r.epoch, r.last_seqs[cardinality(r.last_seqs)], r.updated_at,
       t.first_offset IS NOT NULL, COALESCE(t.first_offset, -1)
  FROM producers r
  LEFT JOIN (SELECT x.producer_id, x.first_offset FROM transaction_partitions x
              WHERE x.partition_id = @partition AND x.first_offset IS NOT NULL OFFSET 0) t ON t.producer_id = r.producer_id
 WHERE r.partition_id = @partition AND (r.updated_at > clock_timestamp() - make_interval(secs => @seconds) OR t.first_offset IS NOT NULL)
   AND cardinality(r.last_seqs) > 0
 ORDER BY r.producer_id, r.end_offset DESC LIMIT @limit

-- name: span_usage
-- Totals of the spans (@queues, with the partition numbers @from to below @to), one row each, in
-- order. A queue's dead letters are counted in the span that starts at partition 0. Offsets count
-- from each partition's first, and deleted partitions count with what they had received.
-- Indexes: log_partitions_queue_id_number_key, log_txns_pkey, cursors_pkey, dead_letters_queue, partition_numbers_pkey.
SELECT p.ids, p.appended + d.messages, p.appended_bytes + d.bytes, d.messages,
       (SELECT count(*) FROM dead_letters d WHERE s.lo = 0 AND d.queue_id = s.queue_id AND d.replay IS NULL),
       (SELECT json_object_agg(g.group_name, g.total)
          FROM (SELECT c.group_name, sum(GREATEST(c.next_offset, u.log_start) - u.first) AS total
                  FROM unnest(p.ids, p.starts, p.firsts) u(id, log_start, first)
                 CROSS JOIN LATERAL (SELECT x.group_name, x.next_offset FROM cursors x WHERE x.partition_id = u.id
                                     UNION ALL
                                     SELECT k.group_name, (SELECT LEAST(x.start_offset, x.retry_from) FROM share_progress x
                                                            WHERE x.partition_id = u.id AND x.group_name = k.group_name ORDER BY x.version DESC LIMIT 1)
                                       FROM share_partitions k WHERE k.partition_id = u.id OFFSET 0) c
                 GROUP BY c.group_name) g)
  FROM unnest(@queues::bigint[], @from::integer[], @to::integer[]) WITH ORDINALITY s(queue_id, lo, hi, i)
 CROSS JOIN LATERAL (SELECT count(*) > 0 AS any_row, COALESCE(sum(x.messages), 0)::bigint AS messages, COALESCE(sum(x.bytes), 0)::bigint AS bytes
                       FROM partition_numbers x WHERE x.queue_id = s.queue_id AND x.number >= s.lo AND x.number < s.hi) d
 CROSS JOIN LATERAL (
       SELECT array_agg(x.id) AS ids, array_agg(x.start_offset) AS starts, array_agg(x.first) AS firsts,
              COALESCE(sum(t.end_offset + 1 - x.first), 0)::bigint AS appended,
              COALESCE(sum(t.total_size), 0)::bigint AS appended_bytes
         FROM (SELECT y.id, y.start_offset,
                      COALESCE((SELECT n.first_offset FROM partition_numbers n WHERE d.any_row AND n.queue_id = s.queue_id AND n.number = y.number), 0) AS first
                 FROM log_partitions y
                WHERE y.queue_id = s.queue_id AND y.number >= s.lo AND y.number < s.hi ORDER BY y.number) x
         LEFT JOIN LATERAL (SELECT y.end_offset, y.total_size FROM log_txns y WHERE y.partition_id = x.id
                             ORDER BY y.end_offset DESC LIMIT 1) t ON true) p
 ORDER BY s.i
