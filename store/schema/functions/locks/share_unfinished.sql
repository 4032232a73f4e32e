-- share_unfinished reports whether a group has yet to finish an offset that it has acquired.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION share_unfinished(s share_progress, p_offset bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN COALESCE((SELECT r.first_offset <= p_offset FROM share_ranges r
                      WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= GREATEST(p_offset, s.start_offset)
                      ORDER BY r.last_offset LIMIT 1), false)
        OR EXISTS (SELECT FROM share_retries r WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.record_offset = p_offset);
END
$$;
