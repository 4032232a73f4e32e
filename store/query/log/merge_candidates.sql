-- The fields of store.MergeCandidate for up to $4 segments of partition $1 that end from $2
-- to below $3. Indexes: log_segments_pkey, log_aborts_pkey.
SELECT x.base_offset, x.end_offset, COALESCE(x.merged_times[1], x.created_at), x.created_at, x.leader_epoch, x.size, octet_length(x.header),
       substr(x.header, 1, 2) = '\x0301' OR substr(x.header, 1, 1) = '\x02'
           AND (SELECT true FROM log_aborts a WHERE a.partition_id = $1 AND a.marker_offset = x.end_offset) IS NOT NULL
  FROM log_segments x WHERE x.partition_id = $1 AND x.end_offset >= $2 AND x.end_offset < $3
 ORDER BY x.end_offset LIMIT $4
