-- share_lock locks a group's state in a partition and returns its progress, which is all
-- null if there is no state. A caller that changes anything must end with share_save, or with share_progress_write
-- if it has not ended a wait for a key.
--
-- Locks: the row of share_partitions. Indexes: share_partitions_pkey, share_progress_pkey.
CREATE FUNCTION share_lock(p_partition bigint, p_group text) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    s share_progress;
BEGIN
    PERFORM FROM share_partitions p WHERE p.partition_id = p_partition AND p.group_name = p_group FOR UPDATE;
    IF FOUND THEN
        SELECT x.* INTO s FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group
         ORDER BY x.version DESC LIMIT 1;
    END IF;
    RETURN s;
END
$$;
