-- probe finds which ids of a segment are already stored in its partition.
--
-- It returns one row per occurrence: i is the id's position in the segment (from 1), off the original's offset, and hi and lo
-- its message id. An occurrence counts if it was stored at or after p_since, and its own TTL has not expired at p_now.
--   - Hashes are searched in log_txns above offset p_from.
--   - Ids that look like broker-generated ones (the p_uid arrays) are searched in the whole window.
--   - An id that occurs again in the segment is reported at its later positions, with the offset that its first position
--     would get (p_next + position - 1) and a zero message id.
--
-- Locks: none; an append holds the partition. Indexes: log_runs_pkey, log_txns_id_bases and those of runs_probe and rows_probe.
CREATE FUNCTION probe(
    p_partition    bigint,
    p_from         bigint,
    p_next         bigint,
    p_now          timestamptz,
    p_since        timestamptz,
    p_hashes       uuid[],
    p_segment      integer,
    p_uid_segment  integer[],
    p_uid_index    integer[],
    p_uid_hi       bigint[],
    p_uid_lo       bigint[]
) RETURNS TABLE (i integer, off bigint, hi bigint, lo bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_nil CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    c_many   CONSTANT integer := 256;
    c_lookup CONSTANT integer := 32;  -- looking one id up in a run costs about as much as scanning this many hashes
    v_from bigint := p_from;
    v_runs record;
BEGIN
    -- Search the sorted runs first. A later statement scans the rows above them, which cannot grow while the partition is locked.
    SELECT NULL::bigint AS covered, NULL::integer[] AS idx, NULL::bigint[] AS off, NULL::bigint[] AS hi, NULL::bigint[] AS lo
      INTO v_runs;
    PERFORM FROM log_runs r WHERE r.partition_id = p_partition AND r.last_offset > p_from LIMIT 1;
    IF FOUND AND cardinality(p_hashes) >= GREATEST(c_many, (p_next - p_from) / c_lookup) THEN
        -- For so many ids, the runs are cheaper than a scan only if the rows are small.
        PERFORM FROM log_txns t WHERE t.partition_id = p_partition AND t.end_offset > p_from ORDER BY t.end_offset OFFSET cardinality(p_hashes) LIMIT 1;
    END IF;
    IF FOUND THEN
        SELECT * INTO v_runs FROM runs_probe(p_partition, p_from, p_now, p_since, p_hashes);
        v_from := GREATEST(v_from, v_runs.covered);
    END IF;
    RETURN QUERY
    SELECT h.i, h.off, h.hi, h.lo FROM rows_probe(p_partition, v_from, p_next, p_now, p_since, p_hashes) h
    UNION ALL
    SELECT u.* FROM unnest(v_runs.idx, v_runs.off, v_runs.hi, v_runs.lo) u
    UNION ALL
    -- A client may send a generated id as its own. It matches if it is in a row's id range, and that offset has no hash.
    SELECT u.i, t.base_offset + (u.lo - t.id_lo), u.hi, u.lo
      FROM unnest(p_uid_segment, p_uid_index, p_uid_hi, p_uid_lo) u(seg, i, hi, lo)
     CROSS JOIN LATERAL (SELECT x.* FROM log_txns x WHERE x.id_hi = u.hi AND x.partition_id + 0 = p_partition OFFSET 0) t
     WHERE u.seg = p_segment AND p_hashes[u.i] <> c_nil
       AND u.lo BETWEEN t.id_lo AND t.id_lo + (t.end_offset - t.base_offset)
       AND t.created_at >= p_since
       AND (cardinality(t.hashes) = 0 OR t.hashes[(u.lo - t.id_lo + 1)::integer] = c_nil);
END
$$;
