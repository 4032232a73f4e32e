-- delivery_count returns how often a cursor's group has received an offset that it
-- has not completed.
--
-- Locks: none.
CREATE FUNCTION delivery_count(p_cursor cursors, p_offset bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT COALESCE(sum(d.times), 0) FROM unnest(p_cursor.delivered_to, p_cursor.delivered_times) d(upto, times)
             WHERE d.upto >= p_offset AND p_cursor.delivery_as_of = p_cursor.committed_at);
END
$$;
