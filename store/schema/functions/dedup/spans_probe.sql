-- spans_probe is a step of append_duplicates. It searches each span of a segment for that span's own ids, from offset
-- p_lowest on and in the rows that end at or below p_highest. The p_span arrays are those of append.
--
-- It finds an id's first unexpired occurrence in each row of a span, or with p_latest its last. The arrays are as the dup
-- arrays of append, and ascend by idx. several is true if an id has more than one element.
--
-- Locks: none; an append holds the partition. Indexes: those of ranges_rows.
CREATE FUNCTION spans_probe(
    p_partition bigint,
    p_lowest    bigint,
    p_highest   bigint,
    p_log_start bigint,
    p_latest    boolean,
    p_now       timestamptz,
    p_since     timestamptz,
    p_hashes    uuid[],
    p_segment   integer,
    p_span_segment integer[], p_span_from bigint[], p_span_to bigint[], p_span_hits integer[], p_span_ids integer[],
    OUT idx integer[], OUT off bigint[], OUT hi bigint[], OUT lo bigint[], OUT several boolean
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_nil CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    -- The spans to search are at the positions after v_before, up to v_last.
    v_last   CONSTANT integer := width_bucket(p_segment, p_span_segment);
    v_others CONSTANT integer := width_bucket(p_segment - 1, p_span_segment);
    v_before CONSTANT integer := v_others + width_bucket(p_lowest - 1, p_span_to[v_others + 1 : v_last]);
    v_from   CONSTANT bigint[] := p_span_from[v_before + 1 : v_last];
    v_to     CONSTANT bigint[] := p_span_to[v_before + 1 : v_last];
BEGIN
    -- From the inside out: the spans n of each row, the ids i of each span, and the position k of each id in the row.
    -- A set-returning function costs less in a select list than in FROM.
    SELECT array_agg(h.i), array_agg(h.before + h.k), array_agg(CASE WHEN h.before + h.k >= p_log_start THEN h.id_hi ELSE 0 END),
           array_agg(CASE WHEN h.before + h.k >= p_log_start THEN h.id_lo + h.k - 1 ELSE 0 END), count(DISTINCT h.i) < count(*)
      INTO idx, off, hi, lo, several
      FROM (SELECT * FROM (
            SELECT s.i, s.base_offset - 1 AS before, s.id_hi, s.id_lo,
                   s.skip + CASE WHEN s.ttls IS NULL AND (NOT p_latest OR cardinality(array_positions(s.hashes, p_hashes[s.i])) <= 1)
                                 THEN array_position(s.hashes, p_hashes[s.i])
                                 ELSE (SELECT CASE WHEN p_latest THEN max(a.k) ELSE min(a.k) END FROM (SELECT unnest(array_positions(s.hashes, p_hashes[s.i]))) a(k)
                                        WHERE s.ttls IS NULL OR s.ttls[s.skip + a.k] = 0 OR s.created_at > p_now - s.ttls[s.skip + a.k] * interval '1 millisecond')
                            END AS k
              FROM (SELECT c.*, unnest(p_span_ids[COALESCE(p_span_hits[v_before + c.n - 1], 0) + 1 : p_span_hits[v_before + c.n]]) AS i
                      FROM (SELECT t.n, t.base_offset, t.id_hi, t.id_lo, t.created_at, t.ttls, b.skip,
                                   t.hashes[b.skip + 1 : LEAST(v_to[t.n], t.end_offset) - t.base_offset + 1] AS hashes
                              FROM (SELECT r.*, generate_series(r.first_range, r.last_range) AS n FROM ranges_rows(p_partition, v_from, v_to) r
                                     WHERE r.end_offset BETWEEN p_lowest AND p_highest AND r.created_at >= p_since) t
                             CROSS JOIN LATERAL (SELECT (GREATEST(v_from[t.n], p_lowest, t.base_offset) - t.base_offset)::integer AS skip) b
                            OFFSET 0  -- slice once for each span, and not for each id
                           ) c) s
             WHERE p_hashes[s.i] <> c_nil
            OFFSET 0  -- evaluate once
           ) x WHERE x.k IS NOT NULL ORDER BY x.i) h;
END
$$;
