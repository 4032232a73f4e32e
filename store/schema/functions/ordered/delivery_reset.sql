-- delivery_reset returns a cursor without its delivery state. Callers use it when
-- delivery_as_of shows that the state is out of date.
--
-- Locks: none.
CREATE FUNCTION delivery_reset(p_cursor cursors) RETURNS cursors
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    p_cursor.delivered_to := '{}';
    p_cursor.delivered_times := '{}';
    p_cursor.isolated_offset := NULL;
    p_cursor.late_lease := NULL;
    p_cursor.late_offsets := '{}';
    p_cursor.expired_to := '{}';
    RETURN p_cursor;
END
$$;
