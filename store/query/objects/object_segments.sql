-- Up to $5 rows that refer to object $1, after the key ($2, $3, $4). Indexes: the primary keys.
SELECT r.partition_id, r.end_offset, r.dead,
       CASE WHEN r.dead THEN (SELECT x.data FROM dead_segments x WHERE x.partition_id = r.partition_id AND x.end_offset = r.end_offset)
                        ELSE (SELECT x.data FROM log_segments x WHERE x.partition_id = r.partition_id AND x.end_offset = r.end_offset) END
  FROM object_references r
 WHERE r.object_id = $1 AND (r.partition_id, r.end_offset, r.dead) > ($2, $3, $4)
 ORDER BY r.partition_id, r.end_offset, r.dead LIMIT $5
