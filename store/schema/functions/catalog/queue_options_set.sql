-- queue_options_set is queue_options_set_base with the options that are newer than that function.
-- Every such column must be listed here.
--
-- Locks: those of queue_options_set_base. Index: queues_pkey.
CREATE FUNCTION queue_options_set(p_queue queues) RETURNS SETOF queues
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    p_queue.unordered := p_queue.unordered OR p_queue.key_order;
    UPDATE queues SET
        delete_idle_partitions_seconds = p_queue.delete_idle_partitions_seconds,
        dedup_queue_wide = p_queue.dedup_queue_wide,
        dedup_until_completed = p_queue.dedup_until_completed,
        max_leased = p_queue.max_leased,
        key_order = p_queue.key_order,
        hold_failed = p_queue.hold_failed
     WHERE id = p_queue.id;
    RETURN QUERY SELECT q.* FROM queue_options_set_base(p_queue) q;
END
$$;
