-- allows_fast_claims reports whether a queue has no option that a first delivery must check. The fast paths of ordered groups need that.
--
-- Locks: none.
CREATE FUNCTION allows_fast_claims(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_queue.deleted_at IS NULL AND p_queue.delay_seconds = 0 AND p_queue.max_leased = 0 AND NOT is_last_delivery(1, p_queue.max_deliveries)
$$;
