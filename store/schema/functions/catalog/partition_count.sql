-- partition_count returns one row with the count of a queue's partition numbers, including those
-- that deleted partitions have left free. queues.partitions is only a lower bound; see
-- partitions_announce.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: log_partitions_queue_id_number_key, partition_numbers_pkey.
CREATE FUNCTION partition_count(p_queue bigint) RETURNS TABLE (partitions integer)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT GREATEST((SELECT p.number + 1 FROM log_partitions p WHERE p.queue_id = p_queue ORDER BY p.number DESC LIMIT 1),
                    (SELECT n.number + 1 FROM partition_numbers n WHERE n.queue_id = p_queue ORDER BY n.number DESC LIMIT 1), 0)
$$;
