-- job_error returns the error that a job shows. That is p_last_error, unless the job's latest delivery has ended with an expired
-- lease, as when it crashes its worker. The result may be stored and passed again.
--
-- Locks: none.
CREATE FUNCTION job_error(p_last_error text, p_expired boolean) RETURNS text
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_expired IS NOT TRUE OR starts_with(p_last_error, 'its lease expired') THEN p_last_error
                ELSE concat('its lease expired', '; earlier error: ' || p_last_error) END
$$;
