-- Up to $2 objects after id $1, with the fields of store.ObjectRow. Bytes that dead letters share
-- with the log count once. Indexes: the primary keys.
SELECT o.id, o.delete_at IS NULL AND o.busy_until < clock_timestamp(), COALESCE(o.size, -1),
       (SELECT COALESCE(sum(r.bytes), 0) FROM object_references r
         WHERE r.object_id = o.id AND CASE WHEN r.dead THEN (
               SELECT d.data = (SELECT x.data FROM log_segments x
                                 WHERE x.partition_id = d.partition_id AND x.end_offset = COALESCE(d.last_offset, d.end_offset))
                 FROM dead_segments d WHERE d.partition_id = r.partition_id AND d.end_offset = r.end_offset) END IS NOT TRUE),
       COALESCE(o.written, o.size, -1), COALESCE(GREATEST(clock_timestamp(), o.dirty_at) - o.dirty_at, '-1 s'),
       COALESCE((SELECT (s.lineage->>'Lost')::boolean FROM object_store s), false)
           AND o.generation IS DISTINCT FROM (SELECT (s.lineage->>'Generation')::uuid FROM object_store s)
  FROM objects o WHERE o.id > $1 ORDER BY o.id LIMIT $2
