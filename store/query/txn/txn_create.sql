-- Creates the transactional id $1 for producer $2 unless it exists, and returns whether that
-- producer has it at epoch 0. Locks: the transactional id. Index: transactional_ids_pkey.
INSERT INTO transactional_ids AS t (id, producer_id, timeout_ms) VALUES ($1, $2, $3)
ON CONFLICT (id) DO UPDATE SET used_at = EXCLUDED.used_at
RETURNING t.producer_id = $2 AND t.epoch = 0
