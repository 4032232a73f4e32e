-- partition_named returns the partition of a queue that has a name, if there is one.
--
-- The range and its order steer PostgreSQL to the index of the names. For an equality, it could take that of
-- the numbers as well, and read all partitions of the queue.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: log_partitions_queue_id_name_key.
CREATE FUNCTION partition_named(p_queue bigint, p_name text) RETURNS SETOF log_partitions
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT x.* FROM log_partitions x WHERE x.queue_id = p_queue AND x.name BETWEEN p_name AND p_name ORDER BY x.name LIMIT 1
$$;
