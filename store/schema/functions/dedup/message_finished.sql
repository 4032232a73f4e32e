-- message_finished reports whether a message has released its id under dedup_until_completed: all HTTP and share
-- groups of its queue have finished it. Without such a group, it must have been deleted.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION message_finished(p_partition bigint, p_offset bigint, p_log_start bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN COALESCE((SELECT bool_and(p_offset < g.lowest OR NOT job_unfinished(p_partition, g.group_name, p_offset)) FROM group_positions(p_partition) g),
                    p_offset < p_log_start);
END
$$;
