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
