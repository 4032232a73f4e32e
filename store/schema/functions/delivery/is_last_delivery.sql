-- is_last_delivery reports whether a message may not be delivered again after delivery number p_delivery. A p_limit of 0 is no limit.
--
-- Locks: none.
CREATE FUNCTION is_last_delivery(p_delivery bigint, p_limit integer) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_limit > 0 AND p_delivery >= p_limit
$$;
