-- offset_queues returns the queues in which a group has a committed or pending offset.
--
-- Locks: none. Indexes: cursors_group, transaction_offsets_group, log_partitions_pkey.
CREATE FUNCTION offset_queues(p_group text) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN ARRAY(
        SELECT DISTINCT p.queue_id
          FROM (SELECT c.partition_id FROM cursors c WHERE c.group_name = p_group
                UNION ALL SELECT o.partition_id FROM transaction_offsets o WHERE o.group_name = p_group) u
         CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.partition_id LIMIT 1) p);
END
$$;
