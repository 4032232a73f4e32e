-- rated_batch returns how many messages an ordered group's claim takes from one partition of a queue with a rate, if it
-- may take p_batch from p_most partitions. A partition's jobs start one after another, so in a longer run of them most would
-- start too late, and the other partitions would have to wait for the rate meanwhile.
--
-- Locks: none.
CREATE FUNCTION rated_batch(p_batch integer, p_most integer) RETURNS integer
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (p_batch - 1) / p_most + 1
$$;
