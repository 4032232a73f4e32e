-- share_busy tries to take the lock of share_lock. If another call holds it, share_busy returns the result of a share_apply
-- call that has done nothing. Otherwise, or if the group has no state in the partition, it returns null.
--
-- Locks: the row of share_partitions, skipped if locked. Indexes: the primary keys.
CREATE FUNCTION share_busy(p_partition bigint, p_group text) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM FROM share_partitions p WHERE p.partition_id = p_partition AND p.group_name = p_group FOR UPDATE SKIP LOCKED;
    IF FOUND THEN
        RETURN NULL;
    END IF;
    RETURN (SELECT jsonb_build_object('paused', b.paused_at IS NOT NULL, 'keyOrder', b.key_order) FROM subscriptions b
             WHERE b.queue_id = (SELECT p.queue_id FROM share_partitions p WHERE p.partition_id = p_partition AND p.group_name = p_group)
               AND b.group_name = p_group);
END
$$;
