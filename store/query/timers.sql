-- Scheduled messages.

-- name: timers_call
-- The call of timers_call: see schema/functions/timers/timers_call.sql.
SELECT timers_call(@call, @ops)
 WHERE statement_timestamp() < @deadline::timestamptz OR refuse_late_write(@deadline)

-- name: timer_clocks
-- For each timer with a queue in @queues and a key in @keys, the time after which a new cron expression starts. That is
-- now, or the timer's last firing if the clock has gone back since.
-- Locks: none. Index: timers_pkey.
SELECT GREATEST(clock_timestamp(), (SELECT to_timestamp(encode(t.headers[3], 'escape')::float8) FROM timers t
                                     WHERE t.queue = x.queue AND t.timer_key = x.key AND t.txn = ''))
  FROM unnest(@queues::text[], @keys::text[]) WITH ORDINALITY x(queue, key, n) ORDER BY x.n

-- name: timers_due
-- The next @limit timers to fire, with the milliseconds that each has to wait, and the messages of
-- those that are due. They belong to the queues @queues if @only is true, and otherwise to all others.
-- Unless null, these bound the due time: after @since_ms ms ago, after @after, and up to @within_ms ms from now.
--
-- With a queue @queue, they are instead its due timers that follow the due time @after and the key @after_key.
--
-- Unless null, the list ends with the timer that brings the messages to @bytes bytes, of which each header
-- takes @header_overhead besides its contents. A timer with more than @headers_max headers is marked and has no message.
--
-- It skips the timers that an open transaction has cancelled or replaced, or they could fill every
-- batch. Only a row with an xmax can be locked, so most polls take no lock and write no WAL.
--
-- Locks: such rows FOR KEY SHARE, skipped if locked. That lock need not be durable, and does not
-- keep a broker from claiming the timer. Indexes: timers_due, timers_keyed_due, timers_queue_due, timers_pkey.
WITH chosen AS (
    (SELECT t.* FROM (SELECT x.due_at AS due, x.xmax AS locker, x.* FROM timers x
                      UNION ALL
                      SELECT x.keyed_due_at, x.xmax, x.* FROM timers x) t
      WHERE @queue::text IS NULL
        AND t.due > GREATEST(statement_timestamp() - @since_ms::bigint * interval '1 millisecond', @after::timestamptz, '-infinity')
        AND t.due <= COALESCE(statement_timestamp() + @within_ms::bigint * interval '1 millisecond', 'infinity')
        AND (t.queue = ANY (@queues::text[])) = @only::boolean
        AND (t.locker = '0'::xid OR EXISTS (
                 SELECT FROM timers y
                  WHERE y.queue = t.queue AND y.timer_key = t.timer_key AND set_config('synchronous_commit', 'off', true) IS NOT NULL
                    FOR KEY SHARE SKIP LOCKED))
      ORDER BY t.due LIMIT @limit)
    UNION ALL
    (SELECT t.* FROM (SELECT COALESCE(x.keyed_due_at, x.due_at) AS due, x.xmax AS locker, x.* FROM timers x) t
      WHERE @queue IS NOT NULL AND t.queue = @queue AND t.due > '-infinity' AND t.due <= statement_timestamp()
        AND (t.due, t.timer_key) > (COALESCE(@after, '-infinity'), @after_key::text)
        AND (t.locker = '0'::xid OR EXISTS (
                 SELECT FROM timers y
                  WHERE y.queue = t.queue AND y.timer_key = t.timer_key AND set_config('synchronous_commit', 'off', true) IS NOT NULL
                    FOR KEY SHARE SKIP LOCKED))
      ORDER BY t.due, t.timer_key LIMIT @limit)
), counted AS MATERIALIZED (
    SELECT t.*, CASE WHEN t.due <= statement_timestamp() THEN COALESCE((cardinality(t.headers) - (t.txn = '')::integer) / 2, 0) END AS header_count FROM chosen t
), sized AS MATERIALIZED (
    SELECT t.*, CASE WHEN t.header_count <= COALESCE(@headers_max::integer, t.header_count)  -- null for a message that is left out
                     THEN octet_length(t.txn) + COALESCE(octet_length(t.payload), 0) + COALESCE(octet_length(t.record_key), 0)
                          + COALESCE(octet_length(array_send(t.headers)), 0) + t.header_count * @header_overhead::bigint END AS size
      FROM counted t
)
SELECT t.queue, t.timer_key, t.partition, t.txn, CASE WHEN t.size IS NOT NULL THEN t.payload END,
       CASE WHEN t.size IS NOT NULL THEN t.record_key END, CASE WHEN t.size IS NOT NULL THEN t.headers END,
       t.id_hi, t.id_lo, t.attempts, ceil(extract(epoch FROM t.due - statement_timestamp()) * 1000)::bigint, t.due,
       COALESCE(t.size, 0), COALESCE(t.header_count > @headers_max, false), t.deliver_at
  FROM (SELECT s.*, sum(s.size) OVER (ORDER BY s.due, s.timer_key, s.queue ROWS UNBOUNDED PRECEDING EXCLUDE CURRENT ROW) AS before FROM sized s) t
 WHERE (t.before >= @bytes::bigint) IS NOT TRUE
 ORDER BY t.due, t.timer_key, t.queue

-- name: timers_skip
-- Passes up to @limit due timers of @queue that directly follow the due time @after and the key @after_key, for as long as
-- they have the partition name @partition and, unless it is null, the record key @record_key. It returns the due time and
-- key of the last, or no row if it passes none.
-- Locks: none. Index: timers_queue_due.
SELECT e.due, e.key
  FROM (SELECT w.* FROM (SELECT t.*, lead(t.alike) OVER (ORDER BY t.due, t.key) AS next_alike
                           FROM (SELECT COALESCE(x.keyed_due_at, x.due_at) AS due, x.timer_key AS key,
                                        x.partition IS NOT DISTINCT FROM @partition::text
                                            AND (@record_key::bytea IS NULL OR x.record_key = @record_key) AS alike
                                   FROM timers x
                                  WHERE x.queue = @queue AND COALESCE(x.keyed_due_at, x.due_at) > '-infinity'
                                    AND COALESCE(x.keyed_due_at, x.due_at) <= statement_timestamp()
                                    AND (COALESCE(x.keyed_due_at, x.due_at), x.timer_key) > (@after::timestamptz, @after_key::text)
                                  ORDER BY 1, 2 LIMIT @limit) t) w
         WHERE (w.alike AND w.next_alike) IS NOT TRUE ORDER BY w.due, w.key LIMIT 1) e
 WHERE e.alike

-- name: timers_remaining
-- Those of the keys @keys that still have a timer in @queue.
-- Locks: none. Index: timers_pkey.
SELECT t.timer_key FROM unnest(@keys::text[]) k
 CROSS JOIN LATERAL (SELECT x.timer_key FROM timers x WHERE x.queue = @queue AND x.timer_key = k LIMIT 1) t

-- name: timers_fire
-- The call of timers_fire, segments in order: see schema/functions/timers/timers_fire.sql.
SELECT status, base_offset, end_offset, next_offset, log_start, window_seconds, created_at, open_from, last_abort
  FROM timers_fire(
       p_partition => (SELECT ids FROM partitions_verified(@partition, @topic, @name)),
       p_queue => @queue, p_key => @key, p_hi => @hi, p_lo => @lo, p_epoch => @epoch,
       p_known => @known, p_window => @window, p_verified => @verified, p_header => @header, p_data => @data,
       p_hash => @hash, p_bytes => @bytes, p_size => @size, p_max_ts => @max_ts, p_uid_hi => @uid_hi,
       p_uid_lo => @uid_lo, p_span_segment => @span_segment, p_span_from => @span_from, p_span_to => @span_to,
       p_as_of => @as_of, p_count => @count, p_source => @source, p_ttl => @ttl,
       p_next => @next, p_next_hi => @next_hi, p_next_lo => @next_lo, p_wait_ms => @wait_ms)

-- name: timer_delay
-- Postpones the due timers with @queues, @keys and message ids @id_hi, @id_lo to @by ms from now,
-- and records @errors.
-- Locks: the timers, skipped if locked. Index: timers_pkey.
UPDATE timers t
   SET due_at = CASE WHEN t.keyed_due_at IS NULL THEN d.due ELSE t.due_at END,
       keyed_due_at = CASE WHEN t.keyed_due_at IS NOT NULL THEN d.due END,
       attempts = t.attempts + 1, last_error = d.error
  FROM (SELECT x.queue, x.key, x.error, clock_timestamp() + x.ms * interval '1 millisecond' AS due
          FROM unnest(@queues::text[], @keys::text[], @id_hi::bigint[], @id_lo::bigint[], @by::bigint[], @errors::text[]) x(queue, key, hi, lo, ms, error),
               LATERAL (SELECT FROM timers y
                         WHERE y.queue = x.queue AND y.timer_key = x.key AND y.id_hi = x.hi AND y.id_lo = x.lo
                           AND COALESCE(y.keyed_due_at, y.due_at) <= clock_timestamp()
                           FOR NO KEY UPDATE SKIP LOCKED) locked) d
 WHERE t.queue = d.queue AND t.timer_key = d.key

-- name: timers_failed
-- Records @error on the timers of @queue with @keys and the low id halves @ids.
-- Locks: the timers, skipped if locked. Index: timers_pkey.
UPDATE timers SET attempts = attempts + 1, last_error = @error
 WHERE ctid = ANY (ARRAY(
        SELECT t.ctid FROM unnest(@keys::text[]) k
         CROSS JOIN LATERAL (SELECT x.ctid FROM timers x WHERE x.queue = @queue AND x.timer_key = k AND x.id_lo = ANY (@ids)
                                FOR NO KEY UPDATE SKIP LOCKED) t))

-- name: timer_find
-- One timer.
SELECT t.timer_key, t.partition, t.txn, t.payload, t.record_key, t.headers, t.id_hi, t.id_lo, t.deliver_at, t.attempts, t.last_error
  FROM timers t WHERE t.queue = @queue AND t.timer_key = @key

-- name: timer_by_id
-- Up to @limit timers of @queue whose message will have the id @id, and the timer that has the key @key. Unless @partition is empty,
-- the first leave out the timers that name another partition.
-- Locks: none. Indexes: timers_id, timers_pkey.
(SELECT t.timer_key AS key, t.deliver_at, true AS has_id FROM timers t
  WHERE substr(sha256(COALESCE(NULLIF(t.txn, ''), t.headers[2], encode(int8send(t.id_hi) || int8send(t.id_lo), 'hex')::uuid::text::bytea)), 1, 16) = substr(sha256(@id), 1, 16)
    AND (t.queue = @queue) IS TRUE AND COALESCE(t.partition = NULLIF(@partition::text, ''), true)
  LIMIT @limit::integer)
UNION ALL
SELECT t.timer_key, t.deliver_at, false FROM timers t WHERE t.queue = @queue AND t.timer_key = @key

-- name: timer_list
-- Up to @limit timers of @queue after the key @after, by key. Payloads and headers are left out, and a record key is empty.
-- A repeating timer has only the elements that precede its headers.
SELECT t.timer_key, t.partition, t.txn, NULL::bytea, CASE WHEN t.record_key IS NOT NULL THEN ''::bytea END,
       CASE WHEN t.txn = '' THEN t.headers[:3] END, t.id_hi, t.id_lo, t.deliver_at, t.attempts, t.last_error
  FROM timers t WHERE t.queue = @queue AND t.timer_key > @after
 ORDER BY t.timer_key LIMIT @limit

-- name: timer_list_failing
-- As the statement timer_list, for the timers with failed attempts. Index: timers_failing.
SELECT t.timer_key, t.partition, t.txn, NULL::bytea, CASE WHEN t.record_key IS NOT NULL THEN ''::bytea END,
       CASE WHEN t.txn = '' THEN t.headers[:3] END, t.id_hi, t.id_lo, t.deliver_at, t.attempts, t.last_error
  FROM timers t WHERE t.queue = @queue AND t.timer_key > @after AND t.attempts > 0
 ORDER BY t.timer_key LIMIT @limit

-- name: timer_queues
-- The first @limit queues that have timers, by name after @after. It reads one index entry per queue. Index: timers_pkey.
WITH RECURSIVE q(name) AS (
    (SELECT t.queue FROM timers t WHERE t.queue > @after ORDER BY t.queue LIMIT 1)
    UNION ALL
    SELECT n.queue FROM q, LATERAL (SELECT t.queue FROM timers t WHERE t.queue > q.name ORDER BY t.queue LIMIT 1) n
)
SELECT name FROM q LIMIT @limit

-- name: timer_counts
-- The pending and the failing timers of each queue in @queues, counted up to @count_max. Indexes: timers_pkey, timers_failing.
SELECT q.name, (SELECT count(*) FROM (SELECT FROM timers t WHERE t.queue = q.name LIMIT @count_max) p),
       (SELECT count(*) FROM (SELECT FROM timers t WHERE t.queue = q.name AND t.attempts > 0 LIMIT @count_max) f)
  FROM unnest(@queues::text[]) WITH ORDINALITY q(name, n) ORDER BY q.n

-- name: timer_totals
-- The totals of all timers, as JSON with the field names of store.TimerTotals. It counts up to @count_max
-- index entries, and takes PostgreSQL's estimate for a larger table. A crash resets the statistics
-- but not reltuples. Indexes: timers_pkey, timers_failing, timers_due, timers_keyed_due.
SELECT json_build_object(
    'Pending', CASE WHEN p.n < @count_max THEN p.n ELSE (
        SELECT GREATEST(p.n, c.reltuples::bigint, pg_stat_get_live_tuples(c.oid)) FROM pg_class c WHERE c.oid = 'timers'::regclass) END,
    'Failing', (SELECT count(*) FROM (SELECT FROM timers t WHERE t.queue > '' AND t.attempts > 0 ORDER BY t.queue, t.timer_key LIMIT @count_max) f),
    'Overdue', (GREATEST(extract(epoch FROM clock_timestamp() - LEAST(
        (SELECT min(t.due_at) FROM timers t WHERE t.due_at > '-infinity'),
        (SELECT min(t.keyed_due_at) FROM timers t WHERE t.keyed_due_at > '-infinity'))), 0) * 1e9)::bigint)
  FROM (SELECT count(*) AS n FROM (SELECT FROM timers t WHERE t.queue > '' ORDER BY t.queue, t.timer_key LIMIT @count_max) x) p
