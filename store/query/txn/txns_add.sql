-- Runs txn_add_1 without a WAL flush for several transactions, and skips those that are locked or
-- unknown. Transaction i adds the elements of $4 after $5[i], up to $5[i + 1].
-- Index: transactional_ids_pkey.
SELECT u.i, txn_add_1(u.id, u.producer, u.epoch::smallint, NULL, ($4::bigint[])[($5::integer[])[u.i] + 1 : $5[u.i + 1]], NULL, $6, false)
  FROM unnest($1::bytea[], $2::bigint[], $3::integer[]) WITH ORDINALITY u(id, producer, epoch, i)
 CROSS JOIN LATERAL (SELECT FROM transactional_ids x WHERE x.id = u.id FOR NO KEY UPDATE SKIP LOCKED) locked
