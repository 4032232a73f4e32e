-- has_start_limits reports whether a queue limits a rate, or the leases of each partition. max_leased does not count.
--
-- Locks: none.
CREATE FUNCTION has_start_limits(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT has_rates(p_queue) OR p_queue.max_leased_per_partition > 0
$$;
