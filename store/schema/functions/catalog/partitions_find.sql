-- partitions_find returns those of the named partitions of a queue that exist, with their
-- watermarks and the offset at which they began. If the queue was deleted, it returns nothing.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: queues_pkey, log_partitions_queue_id_name_key, log_txns_pkey, partition_numbers_pkey.
CREATE FUNCTION partitions_find(p_queue bigint, p_names text[])
RETURNS TABLE (id bigint, queue_id bigint, number integer, name text, log_start bigint, log_end bigint, first_offset bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p.id, p.queue_id, p.number, p.name, p.start_offset,
           COALESCE((SELECT t.end_offset + 1 FROM log_txns t WHERE t.partition_id = p.id ORDER BY t.end_offset DESC LIMIT 1), 0),
           COALESCE((SELECT x.first_offset FROM partition_numbers x  -- a range, as in partition_named
                      WHERE p.start_offset > 0 AND x.queue_id = p_queue AND x.number BETWEEN p.number AND p.number ORDER BY x.number LIMIT 1), 0)
      FROM unnest(p_names) n
     CROSS JOIN LATERAL partition_named(p_queue, n) p
     WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p_queue)
$$;
