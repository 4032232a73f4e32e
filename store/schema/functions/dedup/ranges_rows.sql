-- ranges_rows returns the rows of a partition's log_txns that overlap some ranges of offsets. The ranges are inclusive, and
-- both p_from and p_to ascend. A row overlaps those at the positions (from 1) first_range to last_range.
--
-- It finds and reads each row once, however many ranges it has. The arrays of a large row are stored out of line, where
-- each use would read them again. Appending null reads them here, and is much faster than a slice.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: log_txns_pkey.
CREATE FUNCTION ranges_rows(p_partition bigint, p_from bigint[], p_to bigint[])
RETURNS TABLE (base_offset bigint, end_offset bigint, created_at timestamptz, id_hi bigint, id_lo bigint, hashes uuid[], ttls bigint[],
               first_range integer, last_range integer)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    -- Each step takes the first range that ends above the rows so far, and ends with the row in which that range ends.
    WITH RECURSIVE steps(low, high) AS (
        SELECT NULL::bigint, (-1)::bigint
         UNION ALL
        -- Try a near bound first, because an index scan reads every matching entry of a page.
        SELECT GREATEST(p_from[width_bucket(s.high, p_to) + 1], s.high + 1), COALESCE(
                   (SELECT z.end_offset FROM log_txns z
                     WHERE z.partition_id = p_partition AND z.end_offset BETWEEN r.last AND r.last + 1000 ORDER BY z.end_offset LIMIT 1),
                   (SELECT z.end_offset FROM log_txns z WHERE z.partition_id = p_partition AND z.end_offset >= r.last ORDER BY z.end_offset LIMIT 1),
                   r.last)
          FROM steps s CROSS JOIN LATERAL (SELECT p_to[width_bucket(s.high, p_to) + 1] AS last) r
         WHERE s.high < p_to[cardinality(p_to)]
    )
    SELECT t.* FROM steps s
     CROSS JOIN LATERAL (SELECT y.base_offset, y.end_offset, y.created_at, y.id_hi, y.id_lo, y.hashes || NULL::uuid[], y.ttls || NULL::bigint[],
                                width_bucket(y.base_offset - 1, p_to) + 1, width_bucket(y.end_offset, p_from)
                           FROM log_txns y
                          WHERE y.partition_id = p_partition AND y.end_offset BETWEEN s.low AND s.high
                            AND y.end_offset - y.base_offset < 2147483647  -- a mirror's gap can be longer
                         OFFSET 0) t
$$;
