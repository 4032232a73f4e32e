-- append_duplicates_1 is a step of append_2. It returns the lowest live original of each
-- id of a segment that is already stored, or nulls. Parameters and results that share a
-- name with those of append_2 have the same meaning.
--
-- Locks: none; the caller holds the partition. Indexes: log_txns_pkey and those of probe_1.
CREATE FUNCTION append_duplicates_1(
    p_partition bigint,
    p_from      bigint,       -- at or below this offset, only the spans are searched
    p_next      bigint,
    p_lowest    bigint,       -- originals below this offset do not count
    p_log_start bigint,
    p_now       timestamptz,
    p_since     timestamptz,  -- the start of the window
    p_ids       uuid[],
    p_segment   integer,
    p_probe     boolean,      -- search above p_from
    p_spans     boolean,      -- search the spans
    p_uid_segment integer[], p_uid_index integer[], p_uid_hi bigint[], p_uid_lo bigint[],
    p_span_segment integer[], p_span_from bigint[], p_span_to bigint[], p_span_hits integer[], p_span_ids integer[],
    OUT dup_index integer[], OUT dup_offset bigint[], OUT dup_hi bigint[], OUT dup_lo bigint[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_nil  CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    c_near CONSTANT integer := 1000;  -- a span's last row usually ends within this many offsets
BEGIN
    SELECT array_agg(d.i ORDER BY d.i), array_agg(d.off ORDER BY d.i),
           array_agg(CASE WHEN d.off >= p_log_start THEN d.hi ELSE 0 END ORDER BY d.i),
           array_agg(CASE WHEN d.off >= p_log_start THEN d.lo ELSE 0 END ORDER BY d.i)
      INTO dup_index, dup_offset, dup_hi, dup_lo
      FROM (
            SELECT DISTINCT ON (f.i) f.i, f.off, f.hi, f.lo
              FROM (
                    -- Search each span for its own ids only.
                    SELECT h.i, t.base_offset + q.k - 1 AS off, t.id_hi AS hi, t.id_lo + q.k - 1 AS lo
                      FROM unnest(p_span_segment, p_span_from, p_span_to, p_span_hits) WITH ORDINALITY u(seg, a, b, z, n)
                     CROSS JOIN LATERAL (
                            SELECT x.base_offset + x.skip AS base_offset, x.id_hi, x.id_lo + x.skip AS id_lo,
                                   x.hashes[x.skip + 1 : u.b - x.base_offset + 1] AS hashes,
                                   x.ttls[x.skip + 1 : u.b - x.base_offset + 1] AS ttls, x.created_at
                              FROM (
                                    -- A span ends in the first row at or above its end. Try a near bound
                                    -- first, because an index scan reads every matching entry of a page.
                                    SELECT y.*, GREATEST(u.a - y.base_offset, 0)::integer AS skip FROM log_txns y
                                     WHERE y.partition_id = p_partition AND y.end_offset >= u.a AND y.end_offset <= p_from
                                       AND y.end_offset <= COALESCE((
                                               SELECT z.end_offset FROM log_txns z
                                                WHERE z.partition_id = p_partition AND z.end_offset BETWEEN u.b AND u.b + c_near
                                                ORDER BY z.end_offset LIMIT 1), (
                                               SELECT z.end_offset FROM log_txns z
                                                WHERE z.partition_id = p_partition AND z.end_offset >= u.b
                                                ORDER BY z.end_offset LIMIT 1), p_from)
                                       AND y.created_at >= p_since
                                   ) x
                            OFFSET 0  -- evaluate once
                           ) t
                     CROSS JOIN LATERAL unnest(p_span_ids[COALESCE(p_span_hits[u.n - 1], 0) + 1 : u.z]) h(i)
                     CROSS JOIN LATERAL (
                            SELECT CASE WHEN t.ttls IS NULL THEN array_position(t.hashes, p_ids[h.i])
                                   ELSE (SELECT min(a.k) FROM unnest(array_positions(t.hashes, p_ids[h.i])) a(k)
                                          WHERE t.ttls[a.k] = 0 OR t.created_at > p_now - t.ttls[a.k] * interval '1 millisecond')
                                   END AS k
                            OFFSET 0  -- evaluate once
                           ) q
                     WHERE p_spans AND u.seg = p_segment AND p_ids[h.i] <> c_nil AND q.k IS NOT NULL
                    UNION ALL
                    SELECT x.i, x.off, x.hi, x.lo
                      FROM probe_1(p_partition, p_from, p_next, p_now, p_since, p_ids,
                                   p_segment, p_uid_segment, p_uid_index, p_uid_hi, p_uid_lo) x
                     WHERE p_probe
                   ) f
             WHERE f.off >= p_lowest
             ORDER BY f.i, f.off
           ) d;
END
$$;
