-- share_drop deletes a group's state in a partition.
--
-- Locks: the row of share_partitions. Indexes: the primary keys.
CREATE FUNCTION share_drop(p_partition bigint, p_group text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM share_partitions x WHERE x.partition_id = p_partition AND x.group_name = p_group;
    IF FOUND THEN
        DELETE FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group;
        DELETE FROM share_ranges x WHERE x.partition_id = p_partition AND x.group_name = p_group;
    END IF;
END
$$;
