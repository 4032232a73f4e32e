-- trim_due returns a page of a partition's segments that end from p_from to below p_before, in order. due says whether to trim the segment.
-- kept then has the offsets that must stay, and header the value to pass to segments_trim.
--
-- A segment is due if nothing stays, or if it is not small and at most a quarter stays. So all rewrites of a segment together
-- write less than a third of it.
--
-- Locks: none. Indexes: log_segments_pkey and those of trimmable_offsets.
CREATE FUNCTION trim_due(p_partition bigint, p_from bigint, p_before bigint)
RETURNS TABLE (end_offset bigint, size integer, due boolean, header bytea, kept bigint[])
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_segments    CONSTANT integer := 500;
    c_records     CONSTANT integer := 20000;
    c_small_bytes CONSTANT integer := 4096;
BEGIN
    p_from := GREATEST(p_from, (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition));
    RETURN QUERY
    WITH page AS MATERIALIZED (
        SELECT s.* FROM (SELECT y.*, sum(y.records) OVER (ORDER BY y.end_offset) - y.records AS before
                           FROM (SELECT x.base_offset, x.end_offset, x.records, x.size, x.header FROM log_segments x
                                  WHERE x.partition_id = p_partition AND x.end_offset >= p_from AND x.end_offset < p_before
                                  ORDER BY x.end_offset LIMIT c_segments) y) s
         WHERE s.before < c_records
    ), trimmable AS MATERIALIZED (
        SELECT trimmable_offsets(p_partition, min(s.base_offset), max(s.end_offset) + 1) AS offsets FROM page s HAVING count(*) > 0
    )
    SELECT s.end_offset, s.size, d.due, CASE WHEN d.due THEN s.header END,
           CASE WHEN d.due THEN ARRAY(SELECT generate_series(lower(r), upper(r) - 1) FROM unnest(k.offsets) r) END
      FROM page s CROSS JOIN trimmable t
     CROSS JOIN LATERAL (SELECT int8multirange(int8range(s.base_offset, s.end_offset + 1)) - t.offsets AS offsets OFFSET 0) k
     CROSS JOIN LATERAL (SELECT count(*) = 0 OR s.size >= c_small_bytes AND 4 * sum(upper(r) - lower(r)) <= s.records AS due FROM unnest(k.offsets) r) d
     ORDER BY s.end_offset;
END
$$;
