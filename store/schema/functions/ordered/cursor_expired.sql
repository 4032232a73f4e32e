-- cursor_expired reports whether a lease of an unfinished offset has expired by p_now since a consumer last returned a message.
--
-- Locks: none.
CREATE FUNCTION cursor_expired(c cursors, p_offset bigint, p_now timestamptz) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (c.delivery_as_of = c.committed_at AND (p_offset <= ANY (c.expired_to) OR c.lease_until <= p_now AND p_offset <= c.lease_end)) IS TRUE
$$;
