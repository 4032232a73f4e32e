-- share_state returns the result of share_state_at from a new snapshot, which includes the calling statement's changes.
--
-- Locks: none. Indexes: those of share_state_at.
CREATE FUNCTION share_state(p_partition bigint, p_group text) RETURNS json
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    RETURN (SELECT s.state FROM share_state_at(p_partition, p_group, v_now) s);
END
$$;
