-- queue_options_set_4 is queue_options_set_3 with the options that are newer than that function.
-- Every such column must be listed here.
--
-- Locks: those of queue_options_set_3. Index: queues_pkey.
CREATE FUNCTION queue_options_set_4(p_queue queues) RETURNS SETOF queues
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE queues SET
        delete_idle_partitions_seconds = p_queue.delete_idle_partitions_seconds,
        dedup_queue_wide = p_queue.dedup_queue_wide,
        dedup_until_completed = p_queue.dedup_until_completed,
        max_leased = p_queue.max_leased
     WHERE id = p_queue.id;
    RETURN QUERY SELECT q.* FROM queue_options_set_3(p_queue) q;
END
$$;
