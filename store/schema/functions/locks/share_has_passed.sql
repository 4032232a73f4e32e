-- share_has_passed reports whether a group's record locks have no trace of an offset, so that it can be replayed. A job can be finished
-- and still be there: canceled ahead of the group, or rejected and not yet swept.
--
-- Locks: the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_has_passed(p_partition bigint, p_group text, p_offset bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    s share_progress := share_lock(p_partition, p_group);
BEGIN
    s.next_offset := GREATEST(s.next_offset, (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition));
    RETURN p_offset < s.next_offset AND share_unfinished(s, p_offset) IS NOT TRUE;
END
$$;
