-- range_keys returns the key of each record in a range, or null unless its group keeps order by key.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION range_keys(r share_ranges) RETURNS bigint[]
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.keys[r.first_offset - r.keys_from + 1 : r.last_offset - r.keys_from + 1]
$$;
