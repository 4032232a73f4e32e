-- Retention, compaction and merging.

-- name: retention_check
-- The call of retention_due.
SELECT partition_id, queue_id, log_start, last_bytes, old_ids, quiet, idle, NULLIF(next_at, 'infinity') - now(), consumable, lowest, passed, version
  FROM retention_due(@partitions, @segments, @keep_seconds)

-- name: retention_raise
-- The call of retention_raise.
SELECT partition_id, log_start, postponed FROM retention_raise(@partitions, @segments)

-- name: partitions_delete_idle
-- The call of partitions_delete_idle.
SELECT partitions_delete_idle(@queue, @partitions, @keep_seconds)

-- name: segments_purge
-- The call of segments_purge.
SELECT deleted, more FROM segments_purge(@partition, @rows, @bytes)

-- name: segments_purge_many
-- Deletes up to @segments_max segments below the log start in each of @partitions.
-- Locks: those segments, skipped if locked. Indexes: the primary keys.
DELETE FROM log_segments s WHERE s.ctid = ANY (ARRAY(
    SELECT g.ctid FROM unnest(@partitions::bigint[]) u(id)
     CROSS JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.ctid FROM log_segments x WHERE x.partition_id = u.id AND x.end_offset < p.start_offset
                          ORDER BY x.end_offset LIMIT @segments_max FOR UPDATE SKIP LOCKED) g))

-- name: txns_purge_many
-- The call of txns_purge for each of the ascending @partitions.
SELECT sum(d.deleted) FROM unnest(@partitions::bigint[]) u(id) CROSS JOIN LATERAL txns_purge(u.id, @rows, @bytes, @keep, @producers) d

-- name: txns_purge
-- The call of txns_purge.
SELECT deleted, more FROM txns_purge(@partition, @rows, @bytes, @keep, @producers)

-- name: log_purge
-- The call of log_purge.
SELECT log_start, resume FROM log_purge(@partition, @before, @timestamp, @replays)

-- name: trim_due
-- The call of trim_due.
SELECT end_offset, size, due, header, kept FROM trim_due(p_partition => @partition, p_from => @from, p_before => @before)

-- name: segments_trim
-- The call of segments_trim.
SELECT segments_trim(p_partition => @partition, p_kept => @kept, p_end => @end, p_was => @was, p_new_end => @new_end,
                     p_records => @records, p_size => @size, p_header => @header, p_data => @data)

-- name: dead_segments_trimmable
-- A page of dead_segments. letters has the offsets of a row's dead letters if it is large, and at most half of its records are dead
-- letters or still in the log. Indexes: dead_letters_segment and the primary keys.
SELECT d.partition_id AS partition, d.end_offset AS key,
       CASE WHEN d.size >= 8192 AND d.records > 1 THEN (
           SELECT array_agg(l.record_offset)
             FROM (SELECT DISTINCT x.record_offset FROM dead_letters x
                    WHERE x.partition_id = d.partition_id AND x.segment_end = d.end_offset AND 2 * g.records < d.records) l
           HAVING 2 * (count(*) + g.records) <= d.records) END AS letters
  FROM (SELECT x.partition_id, x.end_offset, x.base_offset, COALESCE(x.last_offset, x.end_offset) AS last_offset, x.records, x.size FROM dead_segments x
         WHERE (x.partition_id, x.end_offset) > (@partition::bigint, @key::bigint) ORDER BY x.partition_id, x.end_offset LIMIT @limit::integer) d
 CROSS JOIN LATERAL (
        SELECT COALESCE(sum(s.records), 0) AS records
          FROM (SELECT x.base_offset, x.records FROM log_segments x WHERE x.partition_id = d.partition_id AND x.end_offset >= d.base_offset AND x.end_offset < d.last_offset
                 UNION ALL
                (SELECT x.base_offset, x.records FROM log_segments x WHERE x.partition_id = d.partition_id AND x.end_offset >= d.last_offset ORDER BY x.end_offset LIMIT 1)) s
         WHERE d.size >= 8192 AND s.base_offset <= d.last_offset) g
 ORDER BY d.partition_id, d.end_offset

-- name: dead_segment_trim
-- The call of dead_segment_trim.
SELECT dead_segment_trim(p_partition => @partition, p_key => @key, p_kept => @kept, p_was => @was, p_new_end => @new_end,
                         p_records => @records, p_size => @size, p_header => @header, p_data => @data)

-- name: compaction_due
-- The compaction state of up to @limit partitions of compacted queues, after queue id @queue and partition number @number.
-- The last seven columns are:
--   clean_to     below this offset, no message is superseded by another below it
--   upto         the end of the range that may be compacted. It excludes the last segment unless that is older than the
--                maximum lag, the segments of compaction_spared, those younger than the minimum lag, and those not wholly
--                below the last stable offset
--   clean_bytes  the size below clean_to
--   clean_total  the running total of the bytes written below clean_to
--   dirty_bytes  the size from clean_to to upto
--   overdue      a segment in that range is older than the maximum lag
--   tombstones   a tombstone is due for removal
-- OFFSET 0 keeps an expression from being evaluated again at each use.
-- Indexes: queues_compacted, log_partitions_queue_id_number_key, log_segments_pkey, log_compactions_pkey.
SELECT p.queue_id, p.number, p.id, now.at, p.dirty_ratio_min, p.tombstone_retention_ms, p.start_offset,
       GREATEST(c.clean_to, p.start_offset), COALESCE(u.upto, p.start_offset),
       CASE WHEN c.clean_to > p.start_offset THEN c.clean_bytes ELSE 0 END,
       GREATEST(c.clean_total, f.total_size - f.size, 0),
       GREATEST(0, COALESCE(d.total_size, 0) - GREATEST(c.clean_total, f.total_size - f.size, 0)),
       COALESCE(o.age_ms > p.compaction_lag_max_ms, false),
       COALESCE(c.tombstones_due <= now.at, false)
  FROM (SELECT clock_timestamp() AS at OFFSET 0) now,
       (SELECT q.id AS queue_id, q.dirty_ratio_min, q.tombstone_retention_ms, q.compaction_lag_min_ms,
               q.compaction_lag_max_ms, q.configs, l.id, l.number, l.start_offset
          FROM (SELECT x.* FROM queues x WHERE x.cleanup_compact AND x.id >= @queue) q
         CROSS JOIN LATERAL (SELECT x.id, x.number, x.start_offset FROM log_partitions x
                              WHERE x.queue_id = q.id AND (q.id > @queue OR x.number > @number)
                              ORDER BY x.number LIMIT @limit) l
         WHERE q.deleted_at IS NULL
         ORDER BY q.id, l.number LIMIT @limit) p
  LEFT JOIN LATERAL (SELECT x.end_offset, x.base_offset,
                            extract(epoch FROM now.at - x.created_at) * 1000 AS age_ms
                       FROM log_segments x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) n ON true
  LEFT JOIN LATERAL (SELECT x.size, x.total_size FROM log_segments x
                      WHERE x.partition_id = p.id AND x.end_offset >= p.start_offset ORDER BY x.end_offset LIMIT 1) f ON true
  LEFT JOIN LATERAL (SELECT x.* FROM log_compactions x WHERE x.partition_id = p.id LIMIT 1) c ON true
 CROSS JOIN LATERAL (
        SELECT LEAST(CASE WHEN n.age_ms > p.compaction_lag_max_ms THEN n.end_offset + 1 ELSE n.base_offset END,
                     compaction_spared(p.id, GREATEST(c.clean_to, p.start_offset), now.at, p.configs, p.compaction_lag_max_ms),
                     (SELECT x.base_offset FROM log_segments x
                       WHERE x.partition_id = p.id AND x.end_offset >= (
                                 SELECT t.open_from FROM log_txns t WHERE t.partition_id = p.id ORDER BY t.end_offset DESC LIMIT 1)
                       ORDER BY x.end_offset LIMIT 1),
                     CASE WHEN p.compaction_lag_min_ms > 0 THEN first_after(p.id,
                          now.at - LEAST(p.compaction_lag_min_ms, 3155760000000) * interval '1 millisecond', p_whole => true) END) AS upto
        OFFSET 0
       ) u
  LEFT JOIN LATERAL (SELECT x.total_size FROM log_segments x
                      WHERE x.partition_id = p.id AND x.end_offset < u.upto ORDER BY x.end_offset DESC LIMIT 1) d ON true
  LEFT JOIN LATERAL (SELECT extract(epoch FROM now.at - x.created_at) * 1000 AS age_ms FROM log_segments x
                      WHERE x.partition_id = p.id AND x.end_offset >= GREATEST(c.clean_to, p.start_offset)
                        AND x.end_offset < u.upto
                      ORDER BY x.end_offset LIMIT 1) o ON true
 ORDER BY p.queue_id, p.number

-- name: segment_scan
-- The segments of @partition from offset @from on, in order. It stops once it has @bytes_max bytes or @rows_max segments, but always
-- returns the first. Segments below the log start are left out.
-- The first row has the aborted transactions that overlap any of the segments.
-- Indexes: log_partitions_pkey, log_segments_pkey (one lookup per segment).
WITH RECURSIVE walk AS (
    SELECT g.size::bigint AS bytes, 1 AS n, g.*
      FROM log_partitions p
     CROSS JOIN LATERAL (SELECT x.* FROM log_segments x
                          WHERE x.partition_id = p.id AND x.end_offset >= GREATEST(@from::bigint, p.start_offset)
                          ORDER BY x.end_offset LIMIT 1) g
     WHERE p.id = @partition
    UNION ALL
    SELECT w.bytes + g.size, w.n + 1, g.*
      FROM walk w
     CROSS JOIN LATERAL (SELECT x.* FROM log_segments x
                          WHERE x.partition_id = @partition AND x.end_offset > w.end_offset
                          ORDER BY x.end_offset LIMIT 1) g
     WHERE w.bytes < @bytes_max AND w.n < @rows_max
)
SELECT w.partition_id, w.end_offset, w.base_offset, w.created_at, w.max_timestamp, w.leader_epoch,
       w.records, w.size, w.header, w.data, w.total_size,
       CASE WHEN w.n = 1 THEN aborted_transactions(@partition, w.base_offset, (SELECT max(z.end_offset) FROM walk z)) END
  FROM walk w ORDER BY w.end_offset

-- name: segments_compact
-- The call of segments_compact.
SELECT segments_compact(p_partition => @partition, p_end => @end, p_was => @was, p_new_end => @new_end,
                        p_records => @records, p_size => @size, p_header => @header, p_data => @data)

-- name: compaction_begin
-- The call of compaction_begin.
SELECT true FROM compaction_begin(p_partition => @partition, p_from => @from, p_before => @before)

-- name: compaction_done
-- The call of compaction_done.
SELECT compaction_done(@partition, @clean_to, @clean_bytes, @clean_total, @tombstones_due)

-- name: merge_due
-- The fields of store.MergeState for @passes passes over @partitions.
-- A pass starts again after each compaction, which leaves small rows in PostgreSQL.
-- Indexes: the primary keys.
SELECT p.id, s.pass, m.next_offset, k.compaction, now(), g.segments, COALESCE(g.oldest, now()),
       CASE WHEN g.segments > 0 THEN q.configs END, q.retention_ms, k.clean_to, k.below
  FROM unnest(@partitions::bigint[]) u(id)
 CROSS JOIN LATERAL (SELECT x.id, x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
 CROSS JOIN LATERAL (SELECT x.configs, x.retention_ms, x.cleanup_compact, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
  LEFT JOIN LATERAL (SELECT x.* FROM log_compactions x WHERE x.partition_id = p.id LIMIT 1) c ON true
 CROSS JOIN LATERAL (
       SELECT concat_ws('/', c.clean_to, c.clean_bytes, extract(epoch FROM c.tombstones_due)) AS compaction, COALESCE(c.clean_to, 0) AS clean_to,
              LEAST(CASE WHEN q.deleted_at IS NOT NULL THEN 0 WHEN q.cleanup_compact THEN COALESCE(c.clean_to, 0) END,
                    COALESCE((SELECT COALESCE(x.open_from, x.end_offset + 1) FROM log_txns x
                               WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1), 0)) AS below
       OFFSET 0) k
 CROSS JOIN generate_series(0, @passes::integer - 1) s(pass)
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

-- name: merge_candidates
-- The fields of store.MergeCandidate for up to @limit segments of @partition that end from @from
-- to below @below. Indexes: log_segments_pkey, log_aborts_pkey.
SELECT x.base_offset, x.end_offset, COALESCE(x.merged_times[1], x.created_at), x.created_at, x.leader_epoch, x.size, octet_length(x.header),
       substr(x.header, 1, 2) = '\x0301' OR substr(x.header, 1, 1) = '\x02'
           AND (SELECT true FROM log_aborts a WHERE a.partition_id = @partition AND a.marker_offset = x.end_offset) IS NOT NULL
  FROM log_segments x WHERE x.partition_id = @partition AND x.end_offset >= @from AND x.end_offset < @below
 ORDER BY x.end_offset LIMIT @limit

-- name: merge_progress
-- Saves the progress of passes. @progress is a JSON array of store.MergeProgress with distinct keys.
-- Partitions that are being deleted are skipped. Indexes: log_partitions_pkey, log_merges_pkey.
INSERT INTO log_merges
SELECT u.* FROM json_to_recordset(@progress) u("Partition" bigint, "Pass" integer, "Next" bigint, "Compaction" text)
 WHERE (SELECT true FROM log_partitions p WHERE p.id = u."Partition" FOR KEY SHARE SKIP LOCKED)
 ORDER BY 1, 2
    ON CONFLICT (partition_id, pass) DO UPDATE SET next_offset = EXCLUDED.next_offset, compaction = EXCLUDED.compaction

-- name: segments_merge
-- See schema/functions/retention/segments_merge.sql.
SELECT segments_merge(@partition, @first, @last, @was, @offsets, @times, @header, @data)

-- name: log_size
-- The size of the log table, with TOAST. Locks: the table, in access share mode.
SELECT pg_table_size('log_segments')
