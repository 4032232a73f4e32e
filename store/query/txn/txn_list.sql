-- Up to $2 transactional ids above $1, without partitions. Index: transactional_ids_pkey.
SELECT t.id, t.producer_id, t.epoch, t.previous_id, t.previous_epoch, t.state, t.serial, t.v2, t.timeout_ms, t.started_at, clock_timestamp(), NULL::json
  FROM transactional_ids t WHERE t.id > $1 ORDER BY t.id LIMIT $2
