-- filter_matches is the rule by which a filter selects jobs and dead letters: their error contains p_text, and their latest
-- failure lies from p_from to before p_before. A condition that is null matches everything.
--
-- Locks: none.
CREATE FUNCTION filter_matches(p_error text, p_failed_at timestamptz, p_text text, p_from timestamptz, p_before timestamptz) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (p_text IS NULL OR strpos(p_error, p_text) > 0) AND (p_from IS NULL OR p_failed_at >= p_from) AND (p_before IS NULL OR p_failed_at < p_before)
$$;
