-- Transaction ID hashes: the dedup window, sorted runs and lookups.

-- name: window_read
-- The rows of log_txns of @partition above offset @after from the last @seconds seconds, oldest first. Each also has the log's last
-- offset and the database's time, from the same snapshot. If there are none, one row has only those two values.
-- Index: log_txns_pkey.
SELECT n.end_offset, n.at, t.base_offset, t.end_offset, t.created_at, t.hashes
  FROM (SELECT COALESCE((SELECT x.end_offset FROM log_txns x WHERE x.partition_id = @partition
                          ORDER BY x.end_offset DESC LIMIT 1), -1) AS end_offset,
               statement_timestamp() AS at) n
  LEFT JOIN log_txns t ON t.partition_id = @partition AND t.end_offset > @after AND t.created_at >= n.at - make_interval(secs => @seconds)
 ORDER BY t.end_offset

-- name: run_list
-- The sorted runs of @partition, oldest first.
-- Index: log_runs_pkey.
SELECT last_offset, first_offset, level, ids FROM log_runs WHERE partition_id = @partition ORDER BY last_offset

-- name: run_due
-- The offset range and hash count of the next sorted run of @partition: the oldest rows of log_txns above offset @above that
-- together have @ids hashes, or all rows with hashes if they have fewer. An array's stored size gives its length without
-- reading it. Each selected row has at least one hash, so @ids rows are enough however long the log is.
-- Index: log_txns_pkey.
SELECT min(x.base_offset), max(x.end_offset), max(x.total)
  FROM (SELECT t.base_offset, t.end_offset, t.n, sum(t.n) OVER (ORDER BY t.end_offset) AS total
          FROM (SELECT l.base_offset, l.end_offset, (pg_column_size(l.hashes) - 13) / 16 AS n
                  FROM log_txns l
                 WHERE l.partition_id = @partition AND l.end_offset > @above AND pg_column_size(l.hashes) >= 29
                 ORDER BY l.end_offset LIMIT @ids) t) x
 WHERE x.total - x.n < @ids

-- name: run_rows
-- The hashes of @partition's rows of log_txns that end above offset @above, up to @last.
-- Index: log_txns_pkey.
SELECT base_offset, hashes FROM log_txns WHERE partition_id = @partition AND end_offset > @above AND end_offset <= @last ORDER BY end_offset

-- name: run_blocks
-- The blocks of the runs of @partition that end at the offsets @replaced.
-- Index: log_run_blocks_pkey.
SELECT b.* FROM unnest(@replaced::bigint[]) r
 CROSS JOIN LATERAL (SELECT x.last_offset, x.entries FROM log_run_blocks x WHERE x.partition_id = @partition AND x.last_offset = r OFFSET 0) b

-- name: run_write
-- The call of run_write.
SELECT run_write(
       p_partition => @partition, p_above => @above, p_replaced => @replaced, p_first => @first, p_last => @last,
       p_level => @level, p_ids => @ids, p_entries => @entries, p_ends => @ends)

-- name: ids_stored
-- Returns the positions (from 1) in @hashes of the hashes that an append to queue @queue would report as
-- duplicates or make wait, under a window of @window seconds, and whether the queue grew within that window.
--
-- Search i covers @hashes[@first[i] : @last[i]], in partition @partition[i] above offset @verified[i].
-- The other parameters are those of append.
--
-- Locks: none. Indexes: queues_pkey, log_partitions_pkey, log_txns_pkey and those of append_duplicates.
SELECT ARRAY(
        SELECT s.first + h.i - 1
          FROM unnest(@partition::bigint[], @verified::bigint[], @first::integer[], @last::integer[]) WITH ORDINALITY s(id, verified, first, last, n)
         CROSS JOIN LATERAL (SELECT x.end_offset + 1 AS next, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = s.id
                              ORDER BY x.end_offset DESC LIMIT 1) t
         CROSS JOIN LATERAL (SELECT x.start_offset, GREATEST(x.txns_start, t.next - q.dedup_max_ids) AS lowest
                               FROM log_partitions x WHERE x.id = s.id LIMIT 1) p
         CROSS JOIN LATERAL append_duplicates(
               p_partition => s.id,
               p_from => GREATEST(p.lowest - 1, CASE WHEN extract(epoch FROM w.now) * 1000000 >= @as_of::bigint THEN s.verified END),
               p_next => t.next, p_lowest => p.lowest, p_log_start => p.start_offset, p_open_from => t.open_from, p_last_abort => t.last_abort,
               p_completed => q.dedup_until_completed, p_now => w.now, p_since => w.since, p_ids => (@hashes::uuid[])[s.first : s.last],
               p_segment => s.n::integer, p_probe => true, p_spans => false, p_claimed => NULL, p_uid_segment => @uid_segment,
               p_uid_index => @uid_index, p_uid_hi => @uid_hi, p_uid_lo => @uid_lo, p_span_segment => NULL, p_span_from => NULL,
               p_span_to => NULL, p_span_hits => NULL, p_span_ids => NULL) d
         CROSS JOIN LATERAL unnest(d.dup_index, d.dup_offset) h(i, off)
         WHERE h.off < t.next),
       COALESCE(q.grown_at >= w.since, false)
  FROM queues q,
       (SELECT statement_timestamp() AS now, statement_timestamp() - make_interval(secs => @window::integer) AS since) w
 WHERE q.id = @queue

-- name: id_find
-- Looks for one id in the partitions of @queue with numbers from @from to below @to.
-- @hash is the id's hash. @uid_hi and @uid_lo hold its halves if it looks like a generated id, and are
-- otherwise empty. Each partition reports the occurrence that is deduplicated longest, or with
-- dedup_until_completed an unfinished replay or else its latest. Records of aborted transactions are left out.
-- With @copies above 1, it also reports its next best occurrences, up to that number of rows and in any order.
-- A partition without one is listed only if it has messages whose ids log_txns lacks. Only a topic can be a mirror.
--
-- The search is the one that appends use, without its time limits. Its calls cost far more than
-- reading a few ids, so a small partition without sorted runs is searched only if a row may have the id.
-- Locks: none. Indexes: queues_pkey, log_partitions_queue_id_number_key, log_txns_pkey, log_runs_pkey.
SELECT p.id, p.number, p.name, p.start_offset, i.first, COALESCE(f.off, -1), f.created_at,
       CASE WHEN q.dedup_window_seconds > 0 AND f.until > clock_timestamp() AND n.end_offset - f.off < q.dedup_max_ids
                 AND NOT (q.dedup_until_completed AND f.holder IS NULL AND (messages_finished(p.id, ARRAY[f.off], p.start_offset))[1])
            THEN f.until END,
       f.holder IS NOT NULL, COALESCE(f.copies, 0)
  FROM log_partitions p
 CROSS JOIN LATERAL (SELECT x.dedup_window_seconds, x.dedup_max_ids, x.dedup_until_completed, x.fixed FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
 CROSS JOIN LATERAL (SELECT CASE WHEN q.fixed THEN (SELECT x.first FROM ids_indexed_from(p.id, p.txns_start) x) ELSE p.txns_start END AS first OFFSET 0) i
 CROSS JOIN LATERAL (SELECT x.end_offset, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) n
  LEFT JOIN LATERAL (
        SELECT h.off, t.created_at, o.holder, count(*) OVER () AS copies,
               t.created_at + interval '1 millisecond'
                   * LEAST(q.dedup_window_seconds * 1000::bigint, NULLIF(t.ttls[(h.off - t.base_offset + 1)::integer], 0)) AS until
          FROM probe(p.id, p.txns_start - 1, n.end_offset + 1, '-infinity', '-infinity', ARRAY[@hash::uuid],
                       1, '{1}', '{1}', @uid_hi::bigint[], @uid_lo::bigint[]) h
         CROSS JOIN LATERAL (SELECT x.base_offset, x.created_at, x.ttls FROM log_txns x
                              WHERE x.partition_id = p.id AND x.end_offset >= h.off ORDER BY x.end_offset LIMIT 1) t
         CROSS JOIN LATERAL (SELECT CASE WHEN h.off >= n.open_from OR h.off < n.last_abort
                                         THEN record_holder(p.id, h.off, n.open_from) END AS holder OFFSET 0) o
         WHERE t.base_offset <= h.off AND o.holder IS DISTINCT FROM -1
           AND (n.end_offset - p.txns_start >= 256
                OR (SELECT true FROM log_txns x WHERE x.partition_id = p.id AND (@hash::uuid = ANY (x.hashes) OR x.id_hi = ANY (@uid_hi::bigint[]))
                     ORDER BY x.end_offset LIMIT 1)
                OR (SELECT true FROM log_runs x WHERE x.partition_id = p.id ORDER BY x.last_offset LIMIT 1))
         ORDER BY (SELECT NOT (messages_finished(p.id, ARRAY[h.off], p.start_offset))[1] FROM replayed_ids r
                    WHERE q.dedup_until_completed AND r.partition_id = p.id AND r.record_offset = h.off LIMIT 1) IS NOT TRUE,
                  CASE WHEN q.dedup_until_completed THEN h.off END DESC, until DESC, h.off DESC LIMIT @copies
       ) f ON true
 WHERE p.queue_id = @queue AND p.number >= @from AND p.number < @to
   AND (f.off IS NOT NULL OR p.start_offset < i.first)
 ORDER BY p.number

-- name: ids_indexed
-- Returns the position (from 1) in @hashes of each hash that counts in all partitions of @queue, with the
-- number of its original's partition.
--
-- Locks: none. Indexes: log_partitions_pkey and those of dedup_lookup.
SELECT f.i, p.number
  FROM dedup_lookup(array_fill(@queue::bigint, ARRAY[cardinality(@hashes::uuid[])]), @hashes, statement_timestamp()) f
 CROSS JOIN LATERAL (SELECT x.number FROM log_partitions x WHERE x.id = f.partition_id LIMIT 1) p

-- name: dedup_expire
-- The call of dedup_expire.
SELECT queue, more, upto FROM dedup_expire(@after, @queues, @from, @keep, @rows)
