-- limits_lock takes the lock of a group's limits in a queue, which orders its new leases. Without p_wait it returns
-- false instead of waiting, and also if the group has no row yet.
--
-- Locks: the group's row of lease_limits. Index: lease_limits_pkey.
CREATE FUNCTION limits_lock(p_queue bigint, p_group text, p_wait boolean) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF NOT p_wait THEN
        PERFORM FROM lease_limits l WHERE l.queue_id = p_queue AND l.group_name = p_group FOR NO KEY UPDATE SKIP LOCKED;
        RETURN FOUND;
    END IF;
    LOOP
        PERFORM FROM lease_limits l WHERE l.queue_id = p_queue AND l.group_name = p_group FOR NO KEY UPDATE;
        EXIT WHEN FOUND;
        INSERT INTO lease_limits (queue_id, group_name) VALUES (p_queue, p_group) ON CONFLICT DO NOTHING;
    END LOOP;
    RETURN true;
END
$$;
