-- partition_count_1 returns one row with the number of a queue's partitions. queues.partitions is
-- only a lower bound; see partitions_announce_1.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: log_partitions_queue_id_number_key.
CREATE FUNCTION partition_count_1(p_queue bigint) RETURNS TABLE (partitions integer)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE((SELECT p.number + 1 FROM log_partitions p WHERE p.queue_id = p_queue ORDER BY p.number DESC LIMIT 1), 0)
$$;
