-- append_duplicates is a step of append. For each duplicate id of a segment, it returns the original: the message that
-- already has the id. Without duplicates it returns nulls. Parameters and results mean the same as their namesakes in append.
--
-- Records of aborted transactions are not originals. Of the others, it takes the lowest offset, and prefers a committed record.
-- With p_completed it takes the latest if that is unfinished, and otherwise an unfinished replay. An id with no original in
-- this partition may have one in p_claimed, or earlier in the segment.
--
-- Locks: none; the caller holds the partition.
-- Indexes: those of spans_probe, probe, record_holder, dedup_lookup and messages_finished.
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
    v_ids    uuid[] := p_ids;     -- nil once found
    v_lowest bigint := p_lowest;  -- of this round
    v_depth  bigint := GREATEST(1024, 64 * cardinality(p_ids));
    v_latest dedup_original[];
    v_several boolean;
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
        IF p_spans THEN
            SELECT x.*, NULL INTO dup_index, dup_offset, dup_hi, dup_lo, v_several, dup_holder
              FROM spans_probe(p_partition, v_lowest, p_from, p_log_start, p_completed, p_now, p_since, v_ids, p_segment,
                               p_span_segment, p_span_from, p_span_to, p_span_hits, p_span_ids) x;
        END IF;
        -- Those are the originals, unless an id may have other occurrences or belong to a transaction.
        IF p_probe OR v_several OR p_open_from <= ANY (dup_offset) OR p_last_abort > ANY (dup_offset) THEN
            -- The aggregates keep the order of d.
            SELECT array_agg(d.i), array_agg(d.off), array_agg(CASE WHEN d.off >= p_log_start THEN d.hi ELSE 0 END),
                   array_agg(CASE WHEN d.off >= p_log_start THEN d.lo ELSE 0 END), CASE WHEN count(d.holder) > 0 THEN array_agg(d.holder) END
              INTO dup_index, dup_offset, dup_hi, dup_lo, dup_holder
              FROM (
                    SELECT DISTINCT ON (f.i, p_completed AND f.off >= p_next) f.*
                      FROM (SELECT g.*, CASE WHEN g.off >= p_open_from OR g.off < p_last_abort
                                             THEN record_holder(p_partition, g.off, p_open_from) END AS holder
                              FROM (
                            SELECT unnest(dup_index) AS i, unnest(dup_offset) AS off, unnest(dup_hi) AS hi, unnest(dup_lo) AS lo WHERE p_spans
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
        END IF;
        IF NOT p_completed AND p_claimed IS NULL THEN
            RETURN;
        END IF;
        EXIT WHEN NOT p_completed;
        IF v_latest IS NULL AND p_claimed IS NULL AND (v_lowest = p_lowest OR cardinality(dup_index) = cardinality(p_ids)) AND p_next > ALL (dup_offset) THEN
            -- One round has found all there is. If that is all committed and unfinished, only a replay could come before it.
            IF dup_holder IS NULL AND false = ALL (messages_finished(p_partition, dup_offset, p_log_start))
               AND (SELECT true FROM replayed_ids r WHERE r.partition_id = p_partition ORDER BY r.record_offset LIMIT 1) IS NULL THEN
                RETURN;
            END IF;
        END IF;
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
        SELECT array_agg(d.i), array_agg(d.off), array_agg(d.hi), array_agg(d.lo),
               array_agg(d.partition), CASE WHEN count(d.holder) > 0 THEN array_agg(d.holder) END
          INTO dup_index, dup_offset, dup_hi, dup_lo, dup_partition, dup_holder
          FROM (SELECT DISTINCT ON (f.i) f.*
                  FROM (SELECT p_segment, u.i, p_partition, u.off, u.hi, u.lo, u.holder
                          FROM unnest(dup_index, dup_offset, dup_hi, dup_lo, dup_holder) u(i, off, hi, lo, holder) WHERE NOT p_completed
                        UNION ALL
                        SELECT (c.original).*
                          FROM (SELECT unnest(v_latest) AS original,
                                       unnest(messages_finished(p_partition, ARRAY(SELECT (unnest(v_latest)).record_offset), p_log_start)) AS finished
                                 WHERE cardinality(v_latest) > 0) c
                         WHERE (c.original).holder IS NOT NULL OR NOT c.finished
                        UNION ALL
                        SELECT * FROM unnest(p_claimed) c WHERE c.segment = p_segment AND p_ids[c.position] <> c_nil
                       ) f(segment, i, partition, off, hi, lo, holder)
                 ORDER BY f.i, f.partition = p_partition AND f.off >= p_next, f.holder IS NOT NULL, f.partition <> p_partition, f.off) d;
    END IF;
END
$$;
