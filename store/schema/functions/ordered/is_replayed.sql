-- is_replayed reports whether an ordered group has yet to finish the replay of an offset.
--
-- Locks: none. Index: cursor_replays_pkey.
CREATE FUNCTION is_replayed(p_partition bigint, p_group text, p_offset bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN EXISTS (SELECT FROM cursor_replays r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset);
END
$$;
