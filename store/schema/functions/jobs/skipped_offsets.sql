-- skipped_offsets returns the stored offsets of a partition that a group has passed without running them: those before its
-- start, and those that its seeks have passed.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION skipped_offsets(p_partition bigint, p_group text) RETURNS int8multirange
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT int8multirange(int8range(p.start_offset, NULL))
                 * (int8multirange(int8range(NULL, s.start_offset))
                    + COALESCE((SELECT k.passed FROM group_skips k WHERE k.group_name = p_group AND k.partition_id = p_partition), '{}'))
              FROM log_partitions p, group_start(p.queue_id, p.id, p_group) s WHERE p.id = p_partition);
END
$$;
