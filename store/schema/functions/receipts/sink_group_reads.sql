-- sink_group_reads reports whether a group has a subscription or an offset in a queue, which may be null.
--
-- Locks: none. Indexes: subscriptions_pkey and those of group_has_cursor.
CREATE FUNCTION sink_group_reads(p_queue bigint, p_group text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group)
        OR group_has_cursor(p_queue, p_group, true);
END
$$;
