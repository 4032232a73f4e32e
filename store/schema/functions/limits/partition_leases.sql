-- partition_leases returns one row: how many records of a partition a group has locked at p_now, and when the first lock ends.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: those of acquired_ranges.
CREATE FUNCTION partition_leases(p_partition bigint, p_group text, p_now timestamptz) RETURNS TABLE (leased bigint, until timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE(sum((r.last_offset - r.first_offset + 1)::integer), 0), min(r.due_at) FROM acquired_ranges(p_partition, p_group) r WHERE r.due_at > p_now
$$;
