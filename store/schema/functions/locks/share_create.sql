-- share_create creates a group's state in a partition, starting at p_offset, unless the state exists.
--
-- Locks: the new row. The caller holds the subscription's lock or the group's, so that the
-- group is not deleted meanwhile. Index: share_partitions_pkey.
CREATE FUNCTION share_create(p_queue bigint, p_partition bigint, p_group text, p_offset bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO share_partitions VALUES (p_partition, p_group, p_queue) ON CONFLICT DO NOTHING;
    IF FOUND THEN
        INSERT INTO share_progress (partition_id, group_name, next_offset, start_offset) VALUES (p_partition, p_group, p_offset, p_offset);
    END IF;
END
$$;
