-- rates_refund takes p_offsets back from the rates of an ordered group. Its new lease has counted them as jobs,
-- but they hold no message or will not be sent. The call must not be repeated.
--
-- Locks: that of limits_lock, then the cursor. Indexes: the primary keys.
CREATE FUNCTION rates_refund(p_lease uuid, p_group text, p_partition bigint, p_offsets integer) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition);
    IF v_queue.max_rate > 0 THEN
        PERFORM limits_lock(v_queue.id, p_group, true);
    END IF;
    PERFORM FROM cursors c WHERE c.partition_id = p_partition AND c.group_name = p_group AND c.lease_id = p_lease FOR NO KEY UPDATE SKIP LOCKED;
    IF FOUND THEN
        PERFORM rates_count(v_queue, p_group, ARRAY[p_partition], ARRAY[p_offsets], l.until - l.lease_ms * interval '1 millisecond')
           FROM leases l WHERE l.id = p_lease;
    END IF;
END
$$;
