-- sink_target_stale reports whether the group of a row is gone. p_queue is the present id of the row's topic, or null.
--
-- A group exists only from its first pop. So one without state counts for an hour after it was last seen, unless it or its topic
-- has been deleted since. deleted_subscriptions keeps a deletion for that long.
--
-- Locks: none. Indexes: deleted_subscriptions_pkey and those of sink_group_reads.
CREATE FUNCTION sink_target_stale(p_row sink_targets, p_queue bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF sink_group_reads(p_queue, p_row.group_name) THEN
        RETURN false;
    END IF;
    RETURN p_row.seen_at < clock_timestamp() - interval '1 hour'
        OR p_row.queue_id IS NOT NULL AND p_row.queue_id IS DISTINCT FROM p_queue
        OR EXISTS (SELECT FROM deleted_subscriptions d
                    WHERE d.group_name = p_row.group_name AND d.queue_id = p_queue AND d.deleted_at >= p_row.seen_at);
END
$$;
