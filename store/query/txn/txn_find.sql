-- The transactional id $1, with the live partitions of its open transaction.
-- Indexes: transactional_ids_pkey, transaction_partitions_pkey, log_partitions_pkey, queues_pkey.
SELECT t.id, t.producer_id, t.epoch, t.previous_id, t.previous_epoch, t.state, t.serial, t.v2, t.timeout_ms, t.started_at, clock_timestamp(),
       (SELECT json_agg(json_build_object('topic', q.topic_id, 'partition', a.partition_id, 'queue', q.name, 'number', p.number))
          FROM transaction_partitions a
         CROSS JOIN LATERAL (SELECT x.queue_id, x.number FROM log_partitions x WHERE x.id = a.partition_id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.topic_id, x.name, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
         WHERE a.producer_id = t.producer_id AND a.serial = t.serial AND q.deleted_at IS NULL)
  FROM transactional_ids t WHERE t.id = $1
