-- Appends, atomic multi-writes and the outbox. Each append passes its partitions through partition_verified,
-- except the fast paths, which compare the same columns in the rows that they read anyway.

-- name: append
-- The call of append, segments in order. See schema/functions/log/append.sql.
SELECT status, base_offset, end_offset, next_offset, log_start, window_seconds, created_at,
       part_verdicts, part_offsets, dup_index, dup_offset, dup_hi, dup_lo, dup_compacted, open_from, last_abort, dup_partition, dup_name
  FROM append(
       p_partition => (SELECT ids FROM partitions_verified(@partition, @topic, @name)),
       p_epoch => @epoch, p_wait => @wait, p_known => @known, p_id_hi => @id_hi,
       p_id_lo => @id_lo, p_window => @window, p_source => @source, p_verified => @verified, p_header => @header,
       p_data => @data, p_parts => @parts, p_hashed => @hashed, p_withheld => @withheld, p_repeats => @repeats,
       p_hashes => @hashes, p_ttls => @ttls, p_withheld_hashes => @withheld_hashes, p_part_bytes => @part_bytes,
       p_part_size => @part_size, p_part_batches => @part_batches, p_part_span => @part_span,
       p_part_records => @part_records, p_part_max_ts => @part_max_ts, p_part_pid => @part_pid,
       p_part_epoch => @part_epoch, p_part_seq => @part_seq, p_part_seqs => @part_seqs, p_part_answer => @part_answer,
       p_uid_segment => @uid_segment, p_uid_index => @uid_index, p_uid_hi => @uid_hi, p_uid_lo => @uid_lo,
       p_span_segment => @span_segment, p_span_from => @span_from, p_span_to => @span_to, p_span_hits => @span_hits,
       p_span_ids => @span_ids, p_as_of => @as_of, p_follows => @follows, p_part_txn => @part_txn, p_count => @count)
 WHERE statement_timestamp() < @deadline::timestamptz OR refuse_late_write(@deadline)

-- name: append_fast
-- The call of append_fast. Its results come as one record, because a call in FROM would need a tuple store.
SELECT append_fast(
       p_partition => @partition, p_topic => @topic, p_name => @name,
       p_epoch => @epoch, p_as_of => @as_of, p_base => @base, p_end => @end,
       p_id_hi => @id_hi, p_id_lo => @id_lo, p_window => @window, p_source => @source, p_count => @count,
       p_records => @records, p_size => @size, p_max_ts => @max_ts, p_header => @header, p_data => @data,
       p_data_at => @data_at, p_hashes => @hashes, p_hashes_at => @hashes_at, p_uid_segment => @uid_segment,
       p_uid_hi => @uid_hi, p_pid => @pid, p_pid_segment => @pid_segment, p_pid_epoch => @pid_epoch,
       p_batches_at => @batches_at, p_first_seqs => @first_seqs, p_last_seqs => @last_seqs,
       p_base_offsets => @base_offsets, p_idempotent => @idempotent, p_pid_txn => @pid_txn, p_opens => @opens,
       p_txn_at => @txn_at, p_txn_offsets => @txn_offsets, p_txn_producers => @txn_producers)
 WHERE statement_timestamp() < @deadline::timestamptz OR refuse_late_write(@deadline)

-- name: append_one
-- The call of append_one. Its results come as one record, like those of append_fast.
SELECT append_one(
       p_partition => @partition, p_topic => @topic, p_name => @name,
       p_epoch => @epoch, p_as_of => @as_of, p_base => @base, p_end => @end,
       p_id_hi => @id_hi, p_id_lo => @id_lo, p_window => @window, p_source => @source, p_count => @count,
       p_records => @records, p_size => @size, p_max_ts => @max_ts, p_header => @header, p_data => @data,
       p_hashes => @hashes, p_uid_hi => @uid_hi, p_pid => @pid, p_pid_epoch => @pid_epoch, p_first_seqs => @first_seqs,
       p_last_seqs => @last_seqs, p_base_offsets => @base_offsets)
 WHERE statement_timestamp() < @deadline::timestamptz OR refuse_late_write(@deadline)

-- name: transaction
-- The call of transaction.
SELECT transaction(
       p_partition => (SELECT ids FROM partitions_verified(@partition, @topic, @name)),
       p_call => @call, p_repeat => @repeat, p_kv => @kv, p_timers => @timers, p_acks => @acks,
       p_acked_max => @acked_max, p_new => @new, p_epoch => @epoch, p_known => @known,
       p_id_hi => @id_hi, p_id_lo => @id_lo, p_window => @window, p_source => @source, p_verified => @verified,
       p_header => @header, p_data => @data, p_parts => @parts, p_hashed => @hashed, p_withheld => @withheld,
       p_repeats => @repeats, p_hashes => @hashes, p_ttls => @ttls, p_withheld_hashes => @withheld_hashes,
       p_part_bytes => @part_bytes, p_part_size => @part_size, p_part_batches => @part_batches,
       p_part_span => @part_span, p_part_records => @part_records, p_part_max_ts => @part_max_ts,
       p_part_pid => @part_pid, p_part_epoch => @part_epoch, p_part_seq => @part_seq, p_part_seqs => @part_seqs,
       p_part_answer => @part_answer, p_uid_segment => @uid_segment, p_uid_index => @uid_index, p_uid_hi => @uid_hi,
       p_uid_lo => @uid_lo, p_span_segment => @span_segment, p_span_from => @span_from, p_span_to => @span_to,
       p_span_hits => @span_hits, p_span_ids => @span_ids, p_as_of => @as_of, p_count => @count)
 WHERE statement_timestamp() < @deadline::timestamptz OR refuse_late_write(@deadline)

-- name: outbox_read
-- The outbox rows after a cursor, by id: at most @limit rows and @bytes bytes, but at least one row.
-- See OutboxCursor. The cursor is the id @from and a snapshot with xmax @xmax and running transactions @running.
-- At most @span ids from @from on are scanned, unless @span is null. The rows are those of the queues @queues
-- if @only is true, and otherwise those of all other queues.
-- A row with more than @headers_max headers is marked and has no message, unless @headers_max is null.
--
-- The first result row has no message and holds the next cursor. Its last column says whether the outbox has ever had a row.
-- Indexes: outbox_pending_xact, outbox_pending_pkey.
WITH snapshot AS MATERIALIZED (
    SELECT pg_snapshot_xmax(s)::text::bigint AS next_xact, ARRAY(SELECT pg_snapshot_xip(s)::text::bigint) AS running,
           CASE WHEN pg_sequence_last_value('outbox_pending_id_seq') - @from::bigint >= @span::bigint
                THEN @from + @span ELSE 9223372036854775807 END AS scan_end
      FROM pg_current_snapshot() s
), committed AS MATERIALIZED (
    SELECT id, size, queue FROM outbox_pending WHERE @from > 0 AND xact >= @xmax::bigint AND xact < (SELECT next_xact FROM snapshot)
     UNION ALL
    SELECT id, size, queue FROM outbox_pending
     WHERE xact = ANY (ARRAY(SELECT x FROM snapshot, unnest(@running::bigint[]) x WHERE x < @xmax AND x <> ALL (running)))
), candidates AS MATERIALIZED (
    SELECT id, row_number() OVER w = 1 OR row_number() OVER w <= @limit::integer AND sum(size) OVER w <= @bytes::bigint AS fits
      FROM ((SELECT id, size FROM committed WHERE id < @from AND (queue = ANY (@queues::text[])) = @only::boolean ORDER BY id LIMIT @limit::integer + 1)
            UNION ALL
            (SELECT id, size FROM outbox_pending
              WHERE id >= @from AND id < (SELECT scan_end FROM snapshot) AND (queue = ANY (@queues)) = @only ORDER BY id LIMIT @limit + 1)) c
    WINDOW w AS (ORDER BY id)
)
SELECT 0 AS id, '', '', NULL, NULL, NULL, NULL, false,
       COALESCE((SELECT min(id) FROM candidates WHERE NOT fits), scan_end), next_xact, running, pg_sequence_last_value('outbox_pending_id_seq') IS NOT NULL
  FROM snapshot
 UNION ALL
SELECT id, queue, COALESCE(partition_name, ''), transaction_id, key, CASE WHEN NOT excess THEN headers END, CASE WHEN NOT excess THEN payload END,
       excess, NULL, NULL, NULL, true
  FROM (SELECT o.*, CASE WHEN o.size > @headers_max::integer THEN EXISTS (SELECT jsonb_object_keys(o.headers) OFFSET @headers_max) ELSE false END AS excess
          FROM outbox_pending o WHERE o.id = ANY (ARRAY(SELECT id FROM candidates WHERE fits)) OFFSET 0) m
 ORDER BY id

-- name: outbox_listen
-- Subscribes the session to the notifications of outbox_notify.
DO $$ BEGIN EXECUTE format('LISTEN queen_outbox_%s', 'outbox_pending'::regclass::oid); END $$

-- name: outbox_mute
-- Takes the advisory lock that keeps commits from notifying, for the session. It returns a row if it has. See outbox_notify.
SELECT WHERE pg_try_advisory_lock('outbox_pending'::regclass::oid::integer, 2)

-- name: outbox_unmute
-- Releases the lock of outbox_mute.
SELECT pg_advisory_unlock('outbox_pending'::regclass::oid::integer, 2)

-- name: outbox_find
-- The last of the outbox rows @from to @to that may give queue @queue a message with the id @id: as its own, or through the
-- queue's dedup source. Indexes: outbox_pending_pkey, and that of queues by name.
SELECT o.id FROM outbox_pending o
 WHERE o.id BETWEEN @from AND @to AND o.queue = @queue
   AND (convert_to(o.transaction_id, 'UTF8') = @id::bytea
        OR (o.transaction_id IS NULL OR is_fallback_id(convert_to(o.transaction_id, 'UTF8'), o.queue))
        AND (SELECT CASE q.dedup_source WHEN 'key' THEN o.key ELSE convert_to(o.headers ->> substring(q.dedup_source FROM '^header:(.*)'), 'UTF8') END = @id
               FROM queues q WHERE q.name = @queue AND q.deleted_at IS NULL))
 ORDER BY o.id DESC LIMIT 1

-- name: outbox_remaining
-- Those of the outbox rows @ids that still exist. Locks: none. Index: outbox_pending_pkey.
SELECT o.id FROM outbox_pending o WHERE o.id = ANY (@ids::bigint[])

-- name: outbox_keys
-- The id of the last outbox row up to @last that has one of the keys @keys in queue @queue, or 0. A null @keys stands for all keys.
-- It reads only the rows of the transactions @open, and of those from @since on. An earlier call in database epoch @epoch has returned
-- these two, as all that can have rows for the queue. So each row of another queue is read once, and the outbox needs no index of keys.
-- Locks: none. Index: outbox_pending_xact.
WITH pending AS MATERIALIZED (
    SELECT o.id, o.xact, COALESCE(o.key = ANY (@keys::bytea[]), o.key IS NOT NULL) AS awaited FROM outbox_pending o
     WHERE o.xact >= (SELECT CASE WHEN c.epoch = @epoch THEN @since::bigint ELSE 0 END FROM cluster c) AND o.queue = @queue
     UNION ALL
    SELECT o.id, o.xact, COALESCE(o.key = ANY (@keys::bytea[]), o.key IS NOT NULL) FROM outbox_pending o WHERE o.xact = ANY (@open::bigint[]) AND o.queue = @queue
)
SELECT COALESCE((SELECT max(p.id) FROM pending p WHERE p.awaited AND p.id <= @last::bigint), 0) AS last,
       (SELECT c.epoch FROM cluster c) AS epoch, pg_snapshot_xmax(pg_current_snapshot())::text::bigint AS since,
       ARRAY(SELECT x::text::bigint FROM pg_snapshot_xip(pg_current_snapshot()) x UNION SELECT p.xact FROM pending p) AS open

-- name: id_rejected
-- Why queue @queue has rejected the latest outbox row that has the id @id, as in outbox_find, or else a due timer that has it.
-- It reads the latest 100,000 rejected rows. Locks: none. Indexes: outbox_rejected_pkey, timers_failing, and that of queues by name.
(SELECT o.reason, o.id AS row, NULL::text AS timer_key FROM (SELECT x.* FROM outbox_rejected x ORDER BY x.id DESC LIMIT 100000) o
  WHERE o.queue = @queue
    AND (convert_to(o.transaction_id, 'UTF8') = @id::bytea
         OR (o.transaction_id IS NULL OR is_fallback_id(convert_to(o.transaction_id, 'UTF8'), o.queue))
         AND (SELECT CASE q.dedup_source WHEN 'key' THEN o.key ELSE convert_to(o.headers ->> substring(q.dedup_source FROM '^header:(.*)'), 'UTF8') END = @id
                FROM queues q WHERE q.name = @queue AND q.deleted_at IS NULL))
  ORDER BY o.id DESC LIMIT 1)
UNION ALL
SELECT t.last_error, 0, t.timer_key FROM timers t
 WHERE t.queue = @queue AND t.attempts > 0 AND t.last_error IS NOT NULL
   AND (COALESCE(NULLIF(t.txn, ''), t.headers[2]) = @id OR convert_to(t.timer_key, 'UTF8') = @id)
 LIMIT 1

-- name: outbox_backlog
-- The totals of the outbox, as JSON with the field names of store.OutboxBacklog. It reads every row.
SELECT json_build_object(
    'Pending', count(*),
    'OldestAge', (GREATEST(extract(epoch FROM clock_timestamp() - min(pushed_at)), 0) * 1e9)::bigint,
    'Failed', (SELECT count(*) FROM outbox_rejected))
  FROM outbox_pending

-- name: outbox_publish
-- Appends segments and deletes their outbox rows in one commit. The segments and the result are
-- those of the statement append. Row @rows[i] is message @row_position[i] of segment @row_segment[i],
-- both from 1. A segment with duplicates is not stored, and only the rows of the duplicates are deleted.
--
-- Locks: those of outbox_claim, then of append. Index: outbox_pending_pkey.
WITH appended AS MATERIALIZED (
    SELECT * FROM append(
        p_partition => outbox_claim(@rows, (SELECT ids FROM partitions_verified(@partition, @topic, @name)), @wait),
        p_epoch => @epoch, p_wait => false, p_known => @known,
        p_id_hi => @id_hi, p_id_lo => @id_lo, p_window => @window, p_source => @source, p_verified => @verified,
        p_header => @header, p_data => @data, p_parts => @parts, p_hashed => @hashed, p_withheld => @withheld,
        p_repeats => @repeats, p_hashes => @hashes, p_ttls => @ttls, p_withheld_hashes => @withheld_hashes,
        p_part_bytes => @part_bytes, p_part_size => @part_size, p_part_batches => @part_batches,
        p_part_span => @part_span, p_part_records => @part_records, p_part_max_ts => @part_max_ts,
        p_part_pid => @part_pid, p_part_epoch => @part_epoch, p_part_seq => @part_seq, p_part_seqs => @part_seqs,
        p_part_answer => @part_answer, p_uid_segment => @uid_segment, p_uid_index => @uid_index, p_uid_hi => @uid_hi,
        p_uid_lo => @uid_lo, p_span_segment => @span_segment, p_span_from => @span_from, p_span_to => @span_to,
        p_span_hits => @span_hits, p_span_ids => @span_ids, p_as_of => @as_of, p_count => @count)
), deleted AS (
    DELETE FROM outbox_pending
     WHERE id = ANY (ARRAY(SELECT r.id FROM unnest(@rows::bigint[], @row_segment::integer[], @row_position::integer[]) r(id, segment, position)
                             JOIN appended a ON a.segment = r.segment
                            WHERE a.status = 0 OR a.status = 2 AND r.position = ANY (a.dup_index)))
)
SELECT status, base_offset, end_offset, next_offset, log_start, window_seconds, created_at,
       part_verdicts, part_offsets, dup_index, dup_offset, dup_hi, dup_lo, dup_compacted, open_from, last_abort, dup_partition, dup_name
  FROM appended
 WHERE set_config('synchronous_commit', 'on', true) = 'on'  -- append turns it off if it stores nothing

-- name: outbox_publish_one
-- The fast path of outbox_publish, for one segment that holds the rows @rows. It returns the record of append_one, or no row.
--
-- Locks: those of outbox_claim, then of append_one. Index: outbox_pending_pkey.
WITH appended AS MATERIALIZED (
    SELECT a.* FROM unnest(outbox_claim(@rows, ARRAY[@partition::bigint], false)) p(id), append_one(
        p_partition => p.id, p_topic => @topic, p_name => @name, p_epoch => @epoch, p_as_of => @as_of, p_base => @base, p_end => @end,
        p_id_hi => @id_hi, p_id_lo => @id_lo, p_window => @window, p_source => @source, p_count => @count,
        p_records => @records, p_size => @size, p_max_ts => @max_ts, p_header => @header, p_data => @data,
        p_hashes => @hashes, p_uid_hi => @uid_hi, p_pid => NULL, p_pid_epoch => NULL, p_first_seqs => NULL,
        p_last_seqs => NULL, p_base_offsets => NULL) a
     WHERE a.created_at IS NOT NULL
), deleted AS (
    DELETE FROM outbox_pending WHERE id = ANY (@rows) AND EXISTS (SELECT FROM appended)
)
SELECT a FROM appended a

-- name: outbox_reject
-- Moves the outbox rows @ids to outbox_rejected with @reasons.
--
-- Locks: the rows, skipped if locked. Index: outbox_pending_pkey.
WITH moved AS (
    DELETE FROM outbox_pending
     WHERE id = ANY (ARRAY(SELECT id FROM outbox_pending WHERE id = ANY (@ids::bigint[]) FOR UPDATE SKIP LOCKED))
    RETURNING id, pushed_at, queue, partition_name, transaction_id, key, headers, payload
)
INSERT INTO outbox_rejected (id, pushed_at, queue, partition_name, transaction_id, key, headers, payload, reason)
SELECT m.*, r.reason FROM moved m JOIN unnest(@ids, @reasons::text[]) r(id, reason) ON r.id = m.id

-- name: calls_purge
-- The call of calls_purge.
SELECT deleted, upto FROM calls_purge(@after, @keep, @rows)

-- name: producer_id_new
-- A producer id that was never issued before, even if lost commits have set the sequence back. The database epoch is a time
-- in seconds, and fewer than four million ids are issued per second. The id is below 2^53.
SELECT ((c.epoch - 1)::bigint << 22) + nextval('producer_ids') FROM cluster c
