-- The references of the $3 segments of partition $1 that follow offset $2. Index: log_segments_pkey.
SELECT CASE WHEN substr(x.header, 1, 2) = '\x0301' THEN x.data END FROM log_segments x
 WHERE x.partition_id = $1 AND x.end_offset > $2 ORDER BY x.end_offset LIMIT $3
