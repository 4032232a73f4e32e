-- producer_key returns the end_offset of a row of producers whose newest batch is in a segment that ends at p_end.
--
-- That column only keeps lookups away from the dead rows that an old snapshot retains. It is rounded up, so that
-- most small appends leave the index alone, and a lookup passes at most 31 dead rows.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION producer_key(p_end bigint) RETURNS bigint
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p_end | 31
$$;
