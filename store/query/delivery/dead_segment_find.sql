-- The segment with key $2 in partition $1 that holds dead letters. Index: dead_segments_pkey.
SELECT COALESCE(d.last_offset, d.end_offset), d.base_offset, d.created_at, d.max_timestamp, d.leader_epoch, d.records, d.size, d.header, d.data
  FROM dead_segments d WHERE d.partition_id = $1 AND d.end_offset = $2
