-- partition_holds returns the p_limit lowest held jobs of a partition, in all groups, from the log start to below p_before.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: those of started_jobs.
CREATE FUNCTION partition_holds(p_partition bigint, p_before bigint, p_limit integer)
RETURNS TABLE (group_name text, record_offset bigint, deliveries bigint, failures integer, last_error text)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_start CONSTANT bigint := (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition);
BEGIN
    RETURN QUERY
    SELECT g.group_name, j.record_offset, j.deliveries, j.failures, j.last_error
      FROM (SELECT c.group_name FROM cursors c WHERE c.partition_id = p_partition AND (c.not_before = 'infinity' OR c.replay_from IS NOT NULL)
             UNION ALL
            SELECT s.group_name FROM share_partitions s WHERE s.partition_id = p_partition) g
     CROSS JOIN LATERAL started_jobs(p_partition, g.group_name, 'held', v_start, p_limit) j
     WHERE j.record_offset < p_before
     ORDER BY j.record_offset, g.group_name LIMIT p_limit;
END
$$;
