-- job_progress_lock locks a group's progress in a partition. If the group has none there, it creates it at the group's start, so
-- that a job can be canceled before its partition's first pop. It returns false if the partition is deleted.
--
-- Locks: the cursor, or that of share_lock. The caller holds the subscription's. Indexes: the primary keys.
CREATE FUNCTION job_progress_lock(b subscriptions, p_partition bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_next bigint;
BEGIN
    SELECT GREATEST(g.next_offset, p.start_offset) INTO v_next FROM log_partitions p, group_position(p_partition, b.group_name, b.created_at) g
     WHERE p.id = p_partition;
    IF NOT FOUND THEN
        RETURN false;
    ELSIF b.kind = 'ordered' THEN
        PERFORM cursor_lock(p_partition, b.group_name, v_next);
    ELSE
        PERFORM share_create(b.queue_id, p_partition, b.group_name, v_next);
        PERFORM share_lock(p_partition, b.group_name);
    END IF;
    RETURN true;
END
$$;
