-- range_expiries returns how many locks of a range have expired by p_now since a consumer last returned its records.
--
-- Locks: none.
CREATE FUNCTION range_expiries(r share_ranges, p_now timestamptz) RETURNS integer
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT GREATEST(r.deliveries - (r.state = 'acquired' AND r.due_at > p_now)::integer - r.acked_deliveries, 0)
$$;
