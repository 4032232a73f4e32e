-- has_rates reports whether a queue has maxRate or maxRatePerPartition.
--
-- Locks: none.
CREATE FUNCTION has_rates(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_queue.max_rate > 0 OR p_queue.partition_rate > 0
$$;
