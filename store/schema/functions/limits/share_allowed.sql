-- share_allowed returns how many records the start limits of a queue let a group lock in a partition. If the queue has
-- rates, the caller must pass its grants to rates_count.
--
-- Locks: the caller holds that of share_lock; then those of rates_allow. Indexes: the primary keys.
CREATE FUNCTION share_allowed(p_queue queues, p_group text, p_partition bigint) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now  CONSTANT timestamptz := clock_timestamp();
    v_jobs integer := 2147483647;
BEGIN
    IF p_queue.max_leased_per_partition > 0 THEN
        SELECT GREATEST(p_queue.max_leased_per_partition - l.leased, 0) INTO v_jobs FROM partition_leases(p_partition, p_group, v_now) l;
    END IF;
    IF v_jobs > 0 AND has_rates(p_queue) THEN
        v_jobs := (rates_allow(p_queue, p_group, true, ARRAY[p_partition], ARRAY[v_jobs]))[1];
    END IF;
    RETURN v_jobs;
END
$$;
