-- Appends segments and deletes their outbox rows in one commit. $1 to $39 and the result are
-- those of append.sql. Row $40[i] is message $42[i] of segment $41[i], both from 1. A segment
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
