-- rows_probe is a step of probe, and has the same results. It scans the rows of log_txns that end above p_above for a
-- segment's hashes, and also finds the hashes that occur twice in the segment.
--
-- It is a separate function so that it can force a hash join. The planner assumes ten elements per array, and would
-- compare every pair.
--
-- Locks: none; an append holds the partition. Index: log_txns_pkey.
CREATE FUNCTION rows_probe(
    p_partition bigint,
    p_above     bigint,
    p_next      bigint,
    p_now       timestamptz,
    p_since     timestamptz,
    p_hashes    uuid[]
) RETURNS TABLE (i integer, off bigint, hi bigint, lo bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_nestloop = off
SET enable_mergejoin = off
AS $$
#variable_conflict use_column
DECLARE
    c_nil CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_rows    bigint[];  -- the end offsets of the rows that have any of the hashes
    v_repeats boolean;
BEGIN
    -- Most searches find nothing, so this one does not number the stored hashes, which would take as long again.
    WITH mine AS MATERIALIZED (
        SELECT m.h, count(*) AS copies FROM unnest(p_hashes) m(h) WHERE m.h <> c_nil GROUP BY m.h
    )
    SELECT array_agg(DISTINCT x.end_offset), EXISTS (SELECT FROM mine m WHERE m.copies > 1) INTO v_rows, v_repeats
      FROM (SELECT unnest(t.hashes) AS h, t.end_offset FROM log_txns t
             WHERE t.partition_id = p_partition AND t.end_offset > p_above AND t.created_at >= p_since
            OFFSET 0  -- so that the hash table is built from mine, and not from the stored rows
           ) x
      JOIN mine ON mine.h = x.h;
    IF v_rows IS NOT NULL THEN
        RETURN QUERY
        SELECT m.i::integer, x.off, x.id_hi, x.id_lo + (x.off - x.base_offset)
          FROM (SELECT unnest(t.hashes) AS h, unnest(t.ttls) AS ttl, generate_series(t.base_offset, t.base_offset + cardinality(t.hashes) - 1) AS off,
                       t.base_offset, t.id_hi, t.id_lo, t.created_at
                  FROM log_txns t WHERE t.partition_id = p_partition AND t.end_offset = ANY (v_rows)
                   AND t.end_offset > p_above  -- PostgreSQL may apply ANY only as a filter
                OFFSET 0) x
          JOIN unnest(p_hashes) WITH ORDINALITY m(h, i) ON m.h = x.h AND m.h <> c_nil
         WHERE x.ttl IS NULL OR x.ttl = 0 OR x.created_at > p_now - x.ttl * interval '1 millisecond';
    END IF;
    IF v_repeats THEN
        RETURN QUERY
        SELECT m.i::integer, p_next + m.first - 1, 0::bigint, 0::bigint
          FROM (SELECT u.i, min(u.i) OVER (PARTITION BY u.h) AS first FROM unnest(p_hashes) WITH ORDINALITY u(h, i) WHERE u.h <> c_nil) m
         WHERE m.i > m.first;
    END IF;
END
$$;
