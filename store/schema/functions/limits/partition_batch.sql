-- partition_batch returns how many messages an ordered group's claim may take from one partition, if it may take p_batch from
-- p_most partitions. It is null if the queue does not limit that.
--
-- A partition's jobs start one after another. Under a rate, most jobs of a long run would start too late, and the other
-- partitions would have to wait for the rate meanwhile. So the batch is divided evenly.
--
-- Locks: none.
CREATE FUNCTION partition_batch(p_leased_max integer, p_rated boolean, p_batch integer, p_most integer) RETURNS integer
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT LEAST(p_leased_max, CASE WHEN p_rated THEN (p_batch - 1) / p_most + 1 END)
$$;
