-- The fields of objectRow for every object. Locks: none. Indexes: the primary keys.
SELECT o.id::text, o.delete_at IS NOT NULL,
       ARRAY(SELECT DISTINCT q.name FROM object_references r
               JOIN log_partitions p ON p.id = r.partition_id JOIN queues q ON q.id = p.queue_id
              WHERE r.object_id = o.id AND q.deleted_at IS NULL ORDER BY 1)
  FROM objects o ORDER BY o.id
