-- The live partitions in which group $1 has an offset pending in a transaction.
-- Indexes: transaction_offsets_group, log_partitions_pkey, queues_pkey.
SELECT q.topic_id, o.partition_id, q.name, p.number
  FROM (SELECT DISTINCT x.partition_id FROM transaction_offsets x WHERE x.group_name = $1) o
 CROSS JOIN LATERAL (SELECT x.queue_id, x.number FROM log_partitions x WHERE x.id = o.partition_id LIMIT 1) p
 CROSS JOIN LATERAL (SELECT x.topic_id, x.name, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
 WHERE q.deleted_at IS NULL
