-- append_duplicates is a step of append. For each duplicate id of a segment, it returns the original: the message that
-- already has the id. Without duplicates it returns nulls. Parameters and results mean the same as their namesakes in append.
--
-- Records of aborted transactions are not originals. Of the others, it takes the lowest offset, and prefers a committed record.
-- With p_completed it takes the latest if that is unfinished, and otherwise an unfinished replay. An id with no original in
-- this partition may have one in p_claimed, or earlier in the segment.
--
-- Locks: none; the caller holds the partition.
-- Indexes: log_txns_pkey and those of probe, record_holder, dedup_lookup and message_finished.
CREATE FUNCTION append_duplicates(
    p_partition  bigint,
    p_from       bigint,       -- at or below this offset, only the spans are searched
    p_next       bigint,
    p_lowest     bigint,       -- originals below this offset do not count
    p_log_start  bigint,
    p_open_from  bigint,
    p_last_abort bigint,
    p_completed  boolean,      -- the queue has dedup_until_completed
    p_now        timestamptz,
    p_since      timestamptz,  -- the start of the window
    p_ids        uuid[],
    p_segment    integer,
    p_probe      boolean,      -- search above p_from
    p_spans      boolean,      -- search the spans
    p_claimed    dedup_original[],  -- from append_claim, or null
    p_uid_segment integer[], p_uid_index integer[], p_uid_hi bigint[], p_uid_lo bigint[],
    p_span_segment integer[], p_span_from bigint[], p_span_to bigint[], p_span_hits integer[], p_span_ids integer[],
    OUT dup_index integer[], OUT dup_offset bigint[], OUT dup_hi bigint[], OUT dup_lo bigint[],
    OUT dup_partition bigint[],  -- may be null if all its elements would be p_partition
    OUT dup_holder bigint[]    -- as in dedup_original; null if all its elements would be
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_nil  CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    c_near CONSTANT integer := 1000;  -- a span's last row usually ends within this many offsets
    v_ids    uuid[] := p_ids;     -- nil once found
    v_lowest bigint := p_lowest;  -- of this round
    v_depth  bigint := 1024;
    v_latest dedup_original[];
BEGIN
    IF p_completed THEN
        -- A recurring id has many finished copies. Leave out the offsets that all groups have passed.
        p_lowest := GREATEST(p_lowest, LEAST(p_next, COALESCE((SELECT min(g.lowest) FROM group_positions(p_partition) g), p_log_start)));
    END IF;
    LOOP
        IF p_completed THEN
            -- One slow job keeps that bound low. So begin at the end, and go further back only for the ids not found yet.
            v_lowest := GREATEST(p_lowest, p_next - v_depth);
        END IF;
        -- The aggregates keep the order of d.
        SELECT array_agg(d.i), array_agg(d.off), array_agg(CASE WHEN d.off >= p_log_start THEN d.hi ELSE 0 END),
               array_agg(CASE WHEN d.off >= p_log_start THEN d.lo ELSE 0 END), CASE WHEN count(d.holder) > 0 THEN array_agg(d.holder) END
          INTO dup_index, dup_offset, dup_hi, dup_lo, dup_holder
          FROM (
                SELECT DISTINCT ON (f.i, p_completed AND f.off >= p_next) f.*
                  FROM (SELECT g.*, CASE WHEN g.off >= p_open_from OR g.off < p_last_abort
                                         THEN record_holder(p_partition, g.off, p_open_from) END AS holder
                          FROM (
                        -- Search each span for its own ids only.
                        SELECT h.i, t.base_offset + q.k - 1 AS off, t.id_hi AS hi, t.id_lo + q.k - 1 AS lo
                          FROM unnest(p_span_segment, p_span_from, p_span_to, p_span_hits) WITH ORDINALITY u(seg, a, b, z, n)
                         CROSS JOIN LATERAL (
                                SELECT x.base_offset + x.skip AS base_offset, x.id_hi, x.id_lo + x.skip AS id_lo,
                                       x.hashes[x.skip + 1 : LEAST(u.b, x.end_offset) - x.base_offset + 1] AS hashes,
                                       x.ttls[x.skip + 1 : LEAST(u.b, x.end_offset) - x.base_offset + 1] AS ttls, x.created_at
                                  FROM (
                                        -- A span ends in the first row at or above its end. Try a near bound
                                        -- first, because an index scan reads every matching entry of a page.
                                        SELECT y.*, GREATEST(u.a - y.base_offset, 0)::integer AS skip FROM log_txns y
                                         WHERE y.partition_id = p_partition AND y.end_offset >= GREATEST(u.a, v_lowest) AND y.end_offset <= p_from
                                           AND y.end_offset <= COALESCE((
                                                   SELECT z.end_offset FROM log_txns z
                                                    WHERE z.partition_id = p_partition AND z.end_offset BETWEEN u.b AND u.b + c_near
                                                    ORDER BY z.end_offset LIMIT 1), (
                                                   SELECT z.end_offset FROM log_txns z
                                                    WHERE z.partition_id = p_partition AND z.end_offset >= u.b
                                                    ORDER BY z.end_offset LIMIT 1), p_from)
                                           AND y.created_at >= p_since
                                           AND y.end_offset - y.base_offset < 2147483647  -- a mirror's gap can be longer
                                       ) x
                                OFFSET 0  -- evaluate once
                               ) t
                         CROSS JOIN LATERAL unnest(p_span_ids[COALESCE(p_span_hits[u.n - 1], 0) + 1 : u.z]) h(i)
                         CROSS JOIN LATERAL (
                                SELECT CASE WHEN t.ttls IS NULL AND NOT p_completed THEN array_position(t.hashes, v_ids[h.i])
                                       ELSE (SELECT CASE WHEN p_completed THEN max(a.k) ELSE min(a.k) END FROM unnest(array_positions(t.hashes, v_ids[h.i])) a(k)
                                              WHERE t.ttls IS NULL OR t.ttls[a.k] = 0 OR t.created_at > p_now - t.ttls[a.k] * interval '1 millisecond')
                                       END AS k
                                OFFSET 0  -- evaluate once
                               ) q
                         WHERE p_spans AND u.seg = p_segment AND u.b >= v_lowest AND v_ids[h.i] <> c_nil AND q.k IS NOT NULL
                        UNION ALL
                        SELECT x.i, x.off, x.hi, x.lo
                          FROM probe(p_partition, CASE WHEN p_completed THEN GREATEST(p_from, v_lowest - 1) ELSE p_from END,
                                       p_next, p_now, p_since, v_ids, p_segment, p_uid_segment, p_uid_index, p_uid_hi, p_uid_lo) x
                         WHERE p_probe
                       ) g WHERE g.off >= v_lowest OFFSET 0) f
                 WHERE f.holder IS DISTINCT FROM -1
                 -- An original within the segment has an offset from p_next on, and is used only if no stored one qualifies.
                 ORDER BY f.i, p_completed AND f.off >= p_next,
                          CASE WHEN p_completed THEN -f.off WHEN f.holder IS NULL AND f.off < p_next THEN -1 ELSE f.off END, f.off
               ) d;
        EXIT WHEN NOT p_completed;
        v_latest := v_latest || ARRAY(SELECT ROW(p_segment, u.i, p_partition, u.off, u.hi, u.lo, u.holder)::dedup_original
                                        FROM unnest(dup_index, dup_offset, dup_hi, dup_lo, dup_holder) u(i, off, hi, lo, holder));
        EXIT WHEN v_lowest = p_lowest;
        FOR k IN 1 .. COALESCE(cardinality(dup_index), 0) LOOP
            CONTINUE WHEN dup_offset[k] >= p_next;
            v_ids[dup_index[k]] := c_nil;
        END LOOP;
        EXIT WHEN c_nil = ALL (v_ids);
        v_depth := LEAST(v_depth, 1::bigint << 58) * 16;
    END LOOP;
    IF EXISTS (SELECT FROM unnest(v_latest) c WHERE (SELECT true FROM replayed_ids r WHERE r.hash = p_ids[c.position] LIMIT 1)) THEN
        p_claimed := p_claimed || ARRAY(
            SELECT ROW(p_segment, f.i, f.partition_id, f.record_offset, f.id_hi, f.id_lo, f.holder)::dedup_original
              FROM dedup_lookup(array_fill((SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition), ARRAY[cardinality(p_ids)]), p_ids, p_now, p_partition) f);
    END IF;
    IF cardinality(v_latest) > 0 OR p_claimed IS NOT NULL THEN
        SELECT array_agg(d.i ORDER BY d.i), array_agg(d.off ORDER BY d.i), array_agg(d.hi ORDER BY d.i), array_agg(d.lo ORDER BY d.i),
               array_agg(d.partition ORDER BY d.i), CASE WHEN count(d.holder) > 0 THEN array_agg(d.holder ORDER BY d.i) END
          INTO dup_index, dup_offset, dup_hi, dup_lo, dup_partition, dup_holder
          FROM (SELECT DISTINCT ON (f.i) f.*
                  FROM (SELECT p_segment, u.i, p_partition, u.off, u.hi, u.lo, u.holder
                          FROM unnest(dup_index, dup_offset, dup_hi, dup_lo, dup_holder) u(i, off, hi, lo, holder) WHERE NOT p_completed
                        UNION ALL
                        SELECT * FROM unnest(v_latest) c
                         WHERE CASE WHEN c.holder IS NULL THEN NOT message_finished(p_partition, c.record_offset, p_log_start) ELSE true END
                        UNION ALL
                        SELECT * FROM unnest(p_claimed) c WHERE c.segment = p_segment AND p_ids[c.position] <> c_nil
                       ) f(segment, i, partition, off, hi, lo, holder)
                 ORDER BY f.i, f.partition = p_partition AND f.off >= p_next, f.holder IS NOT NULL, f.partition <> p_partition, f.off) d;
    END IF;
END
$$;
