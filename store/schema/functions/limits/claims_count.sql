-- claims_count is the last step of claims_fast. It adds the messages of the claims that were granted under p_allowed,
-- the result of claims_allowed, to their queues' rates.
--
-- Locks: the caller holds those of claims_allowed. Indexes: the primary keys.
CREATE FUNCTION claims_count(p_allowed integer[], p_group text[], p_partition bigint[], p_lease uuid[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM rates_count((SELECT q FROM queues q WHERE q.id = g.queue_id), g.group_name, g.partitions, g.jobs)
       FROM (SELECT p.queue_id, c.group_name, array_agg(c.partition_id) AS partitions, array_agg((c.lease_end - c.next_offset + 1)::integer) AS jobs
               FROM generate_subscripts(p_allowed, 1) i
              CROSS JOIN LATERAL (SELECT x.* FROM cursors x
                                   WHERE p_allowed[i] > 0 AND x.partition_id BETWEEN p_partition[i] AND p_partition[i] AND x.group_name = p_group[i]
                                   ORDER BY x.partition_id DESC LIMIT 1) c
              CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = c.partition_id LIMIT 1) p
              WHERE c.lease_id = p_lease[i] AND c.lease_end >= c.next_offset
              GROUP BY p.queue_id, c.group_name) g;
END
$$;
