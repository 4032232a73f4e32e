-- Appends, atomic multi-writes and the outbox.

-- name: append
-- The call of append_3, segments in order. See schema/functions/append_3.sql.
SELECT status, base_offset, end_offset, next_offset, log_start, window_seconds, created_at,
       part_verdicts, part_offsets, dup_index, dup_offset, dup_hi, dup_lo, dup_compacted, open_from, last_abort
  FROM append_3($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14,
                $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26, $27, $28, $29, $30, $31, $32, $33, $34, $35, $36, $37, $38, $39, $40, $41, $42)

-- name: append_fast
-- The call of append_fast_1.
SELECT segments, log_starts, created_ats, open_froms, last_aborts
  FROM append_fast_1($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14,
                     $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26, $27, $28, $29, $30)

-- name: append_one
-- The call of append_one_1.
SELECT log_start, created_at, open_from, last_abort
  FROM append_one_1($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21, $22)

-- name: transaction
-- The call of transaction_4.
SELECT transaction_4($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21,
                     $22, $23, $24, $25, $26, $27, $28, $29, $30, $31, $32, $33, $34, $35, $36, $37, $38, $39, $40, $41,
                     $42, $43, $44, $45, $46, $47)

-- name: outbox_read
-- The outbox rows after a cursor, by id: at most $7 rows and $8 bytes, but at least one row.
-- See OutboxCursor. The cursor is the id $1 and a snapshot with xmax $2 and running transactions $3.
-- At most $4 ids from $1 on are scanned, unless $4 is null. The rows are those of the queues $5
-- if $6 is true, and otherwise those of all other queues.
-- A row with more than $9 headers is marked and has no message, unless $9 is null.
--
-- The first result row has no message and holds the next cursor.
-- Indexes: outbox_pending_xact, outbox_pending_pkey.
WITH snapshot AS MATERIALIZED (
    SELECT pg_snapshot_xmax(s)::text::bigint AS next_xact, ARRAY(SELECT pg_snapshot_xip(s)::text::bigint) AS running,
           CASE WHEN pg_sequence_last_value('outbox_pending_id_seq') - $1::bigint >= $4::bigint
                THEN $1 + $4 ELSE 9223372036854775807 END AS scan_end
      FROM pg_current_snapshot() s
), committed AS MATERIALIZED (
    SELECT id, size, queue FROM outbox_pending WHERE $1 > 0 AND xact >= $2::bigint AND xact < (SELECT next_xact FROM snapshot)
     UNION ALL
    SELECT id, size, queue FROM outbox_pending
     WHERE xact = ANY (ARRAY(SELECT x FROM snapshot, unnest($3::bigint[]) x WHERE x < $2 AND x <> ALL (running)))
), candidates AS MATERIALIZED (
    SELECT id, row_number() OVER w = 1 OR row_number() OVER w <= $7::integer AND sum(size) OVER w <= $8::bigint AS fits
      FROM ((SELECT id, size FROM committed WHERE id < $1 AND (queue = ANY ($5::text[])) = $6::boolean ORDER BY id LIMIT $7::integer + 1)
            UNION ALL
            (SELECT id, size FROM outbox_pending
              WHERE id >= $1 AND id < (SELECT scan_end FROM snapshot) AND (queue = ANY ($5)) = $6 ORDER BY id LIMIT $7 + 1)) c
    WINDOW w AS (ORDER BY id)
)
SELECT 0 AS id, '', '', NULL, NULL, NULL, NULL, false,
       COALESCE((SELECT min(id) FROM candidates WHERE NOT fits), scan_end), next_xact, running
  FROM snapshot
 UNION ALL
SELECT id, queue, COALESCE(partition_name, ''), transaction_id, key, CASE WHEN NOT excess THEN headers END, CASE WHEN NOT excess THEN payload END,
       excess, NULL, NULL, NULL
  FROM (SELECT o.*, CASE WHEN o.size > $9::integer THEN EXISTS (SELECT jsonb_object_keys(o.headers) OFFSET $9) ELSE false END AS excess
          FROM outbox_pending o WHERE o.id = ANY (ARRAY(SELECT id FROM candidates WHERE fits)) OFFSET 0) m
 ORDER BY id

-- name: outbox_backlog
-- The totals of the outbox, as JSON with the field names of store.OutboxBacklog. It reads every row.
SELECT json_build_object(
    'Pending', count(*),
    'OldestAge', (GREATEST(extract(epoch FROM clock_timestamp() - min(pushed_at)), 0) * 1e9)::bigint,
    'Failed', (SELECT count(*) FROM outbox_rejected))
  FROM outbox_pending

-- name: outbox_publish
-- Appends segments and deletes their outbox rows in one commit. $1 to $39 and the result are
-- those of the statement append. Row $40[i] is message $42[i] of segment $41[i], both from 1. A segment
-- with duplicates is not stored, and only the rows of the duplicates are deleted.
--
-- Locks: those of outbox_claim_1, then of append_3. Index: outbox_pending_pkey.
WITH appended AS MATERIALIZED (
    SELECT * FROM append_3($1, false, outbox_claim_1($40, $3, $2), $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18,
                           $19, $20, $21, $22, $23, $24, $25, $26, $27, $28, $29, $30, $31, $32, $33, $34, $35, $36, $37, $38, $39,
                           p_count => $43)
), deleted AS (
    DELETE FROM outbox_pending
     WHERE id = ANY (ARRAY(SELECT r.id FROM unnest($40::bigint[], $41::integer[], $42::integer[]) r(id, segment, position)
                             JOIN appended a ON a.segment = r.segment
                            WHERE a.status = 0 OR a.status = 2 AND r.position = ANY (a.dup_index)))
)
SELECT status, base_offset, end_offset, next_offset, log_start, window_seconds, created_at,
       part_verdicts, part_offsets, dup_index, dup_offset, dup_hi, dup_lo, dup_compacted, open_from, last_abort
  FROM appended
 WHERE set_config('synchronous_commit', 'on', true) = 'on'  -- append_3 turns it off if it stores nothing

-- name: outbox_reject
-- Moves the outbox rows $1 to outbox_rejected with the reasons $2.
--
-- Locks: the rows, skipped if locked. Index: outbox_pending_pkey.
WITH moved AS (
    DELETE FROM outbox_pending
     WHERE id = ANY (ARRAY(SELECT id FROM outbox_pending WHERE id = ANY ($1::bigint[]) FOR UPDATE SKIP LOCKED))
    RETURNING id, pushed_at, queue, partition_name, transaction_id, key, headers, payload
)
INSERT INTO outbox_rejected (id, pushed_at, queue, partition_name, transaction_id, key, headers, payload, reason)
SELECT m.*, r.reason FROM moved m JOIN unnest($1, $2::text[]) r(id, reason) ON r.id = m.id

-- name: calls_purge
-- The call of calls_purge_1.
SELECT deleted, upto FROM calls_purge_1($1, $2, $3)

-- name: producer_id_new
-- A producer id that was never given before, not even in an incarnation of the
-- database that was lost and took the sequence with it: an epoch is a time in seconds,
-- and nobody takes four million ids a second. Below 2^53.
SELECT ((c.epoch - 1)::bigint << 22) + nextval('producer_ids') FROM cluster c
