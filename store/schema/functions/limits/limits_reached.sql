-- limits_reached tells which of a queue's start limits keep a group from leasing in a partition at p_now. The result is only a hint.
--   partition_limit  the option of the partition's limit that is reached, or null
--   partition_until  when that ends, unless an ack ends it earlier
--   queue_until      when maxRate allows the next job, or null if it does now; only with p_queue_rate
--
-- Callers check has_start_limits first. It is not inlined, so that other queues do not pay for starting its plans.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION limits_reached(
    p_queue bigint, p_group text, p_partition bigint, p_now timestamptz, p_queue_rate boolean DEFAULT true,
    OUT partition_limit text, OUT partition_until timestamptz, OUT queue_until timestamptz
)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = p_queue;
    IF v_queue.max_rate > 0 AND p_queue_rate THEN
        SELECT r.allowed_at INTO queue_until FROM rate_left(v_queue, p_group, 0, p_now) r WHERE r.jobs = 0;
    END IF;
    IF v_queue.partition_rate > 0 THEN
        SELECT 'maxRatePerPartition', r.allowed_at INTO partition_limit, partition_until FROM rate_left(v_queue, p_group, p_partition, p_now) r WHERE r.jobs = 0;
    END IF;
    IF v_queue.max_leased_per_partition > 0 AND partition_limit IS NULL THEN
        SELECT 'maxLeasedPerPartition', l.until INTO partition_limit, partition_until FROM partition_leases(p_partition, p_group, p_now) l
         WHERE l.leased >= v_queue.max_leased_per_partition;
    END IF;
END
$$;
