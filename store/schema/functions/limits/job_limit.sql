-- job_limit returns the name of the queue option that keeps a group from starting a due job in a partition, or null.
--
-- A group that runs at its rate is briefly allowed a job before each start. So a rate counts until its bucket is nearly empty.
--
-- Locks: none. Indexes: those of leases_held.
CREATE FUNCTION job_limit(p_partition bigint, p_group text) RETURNS text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_queue queues;
    v_known bigint[];
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition);
    v_known := (SELECT l.partitions FROM leased_partitions l WHERE l.queue_id = v_queue.id AND l.group_name = p_group ORDER BY l.version DESC LIMIT 1);
    RETURN CASE
        WHEN v_queue.max_leased_per_partition > 0
             AND (SELECT h.leased FROM leases_held(p_group, ARRAY[p_partition], '{}', v_now) h) >= v_queue.max_leased_per_partition THEN 'maxLeasedPerPartition'
        WHEN v_queue.max_leased > 0 AND (SELECT h.leased FROM leases_held(p_group, v_known, '{}', v_now) h) >= v_queue.max_leased THEN 'maxLeased'
        ELSE (SELECT u.name FROM (VALUES (p_partition, 'maxRatePerPartition'), (0, 'maxRate')) u(id, name)
               CROSS JOIN LATERAL rate_left(v_queue, p_group, u.id, v_now) r
               WHERE 3 * r.level > r.jobs - 1 ORDER BY r.allowed_at DESC LIMIT 1) END;
END
$$;
