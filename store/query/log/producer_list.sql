-- The idempotent producers of partition $1 that wrote in the last $2 seconds, by
-- id, at most $3: epoch, last sequence and time. Of a producer the newest row counts.
-- A producer with an open transaction is always listed, with its first offset.
-- Indexes: producers_pkey, transaction_partitions_open.
SELECT DISTINCT ON (r.producer_id) r.producer_id, r.epoch, r.last_seqs[cardinality(r.last_seqs)], r.updated_at,
       t.first_offset IS NOT NULL, COALESCE(t.first_offset, -1)
  FROM producers r
  LEFT JOIN (SELECT x.producer_id, x.first_offset FROM transaction_partitions x
              WHERE x.partition_id = $1 AND x.first_offset IS NOT NULL OFFSET 0) t ON t.producer_id = r.producer_id
 WHERE r.partition_id = $1 AND (r.updated_at > clock_timestamp() - make_interval(secs => $2) OR t.first_offset IS NOT NULL)
   AND cardinality(r.last_seqs) > 0
 ORDER BY r.producer_id, r.end_offset DESC LIMIT $3
