-- share_locked reports whether a group has a live lock in one of the partitions.
--
-- Locks: none. Index: share_ranges_pkey.
CREATE FUNCTION share_locked(p_group text, p_partitions bigint[]) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN EXISTS (SELECT FROM unnest(p_partitions) u(id) CROSS JOIN LATERAL (
        SELECT FROM share_ranges r WHERE r.partition_id = u.id AND r.group_name = p_group
           AND r.state = 'acquired' AND r.due_at > clock_timestamp() LIMIT 1) x);
END
$$;
