-- partition_named returns the partition of a queue that has a name, if there is one.
--
-- It takes the first entry of the index from that name on. For two equalities, PostgreSQL could take the index of
-- the numbers instead, and read all partitions of the queue.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: log_partitions_queue_id_name_key.
CREATE FUNCTION partition_named(p_queue bigint, p_name text) RETURNS SETOF log_partitions
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p.* FROM (SELECT x.* FROM log_partitions x WHERE (x.queue_id, x.name) >= (p_queue, p_name) ORDER BY x.queue_id, x.name LIMIT 1) p
     WHERE p.queue_id = p_queue AND p.name = p_name
$$;
