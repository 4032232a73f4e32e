-- runs_probe is a step of probe. It finds a segment's ids in the sorted runs of its partition.
--
-- covered is the last offset of the runs, or -1 if none ends above p_from. The arrays have one element per hit: idx is the
-- position in the segment (from 1), off the offset of an unexpired occurrence above p_from, and hi and lo its message id.
--
-- A run has only 32 bits of each hash, so each hit is confirmed in log_txns, by hash and creation time. The runs are read in
-- one statement, so that it sees a concurrent merge of runs either completely or not at all.
--
-- Locks: none; an append holds the partition. Indexes: log_runs_pkey, log_run_blocks_pkey, log_txns_pkey.
CREATE FUNCTION runs_probe(
    p_partition bigint,
    p_from      bigint,
    p_now       timestamptz,
    p_since     timestamptz,
    p_hashes    uuid[],
    OUT covered bigint,
    OUT idx     integer[],
    OUT off     bigint[],
    OUT hi      bigint[],
    OUT lo      bigint[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_hashjoin = off
SET enable_mergejoin = off
SET enable_nestloop = on
AS $$
DECLARE
    c_nil CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    -- The hits, by ascending offset.
    v_positions integer[];
    v_offsets   bigint[];
BEGIN
    WITH runs AS MATERIALIZED (
        SELECT r.first_offset, r.last_offset, r.blocks FROM log_runs r
         WHERE r.partition_id = p_partition AND r.last_offset > p_from
    ), asked AS MATERIALIZED (
        SELECT u.i::integer AS i, ('x' || left(u.h::text, 8))::bit(32)::integer::bigint AS key
          FROM unnest(p_hashes) WITH ORDINALITY u(h, i)
         WHERE u.h <> c_nil
    ), places AS (
        -- width_bucket does a binary search for the last entry that is not greater.
        SELECT m.i, r.first_offset + (unnest(b.entries[CASE WHEN m.key = -2147483648 THEN 1 ELSE width_bucket((m.key << 32) - 1, b.entries) + 1 END
                                                       : width_bucket((m.key << 32) + 4294967295, b.entries)]) & 4294967295) AS off
          FROM asked m
         CROSS JOIN runs r
         CROSS JOIN LATERAL (
                SELECT b.entries FROM log_run_blocks b
                 WHERE b.partition_id = p_partition AND b.last_offset = r.last_offset
                   AND b.block = (((m.key + 2147483648) * r.blocks) >> 32)::integer
                 LIMIT 1  -- the key is unique; this keeps the planner from flattening the subquery
               ) b
         WHERE b.entries[width_bucket((m.key << 32) + 4294967295, b.entries)] >> 32 = m.key
    )
    SELECT (SELECT COALESCE(max(r.last_offset), -1) FROM runs r), array_agg(p.i), array_agg(p.off) INTO covered, v_positions, v_offsets
      FROM (SELECT * FROM places x WHERE x.off > p_from ORDER BY x.off) p;
    IF v_offsets IS NULL THEN
        RETURN;
    END IF;
    SELECT array_agg(v_positions[t.n]), array_agg(v_offsets[t.n]), array_agg(t.id_hi), array_agg(t.id_lo + h.k - 1) INTO idx, off, hi, lo
      FROM (SELECT r.*, generate_series(r.first_range, r.last_range) AS n FROM ranges_rows(p_partition, v_offsets, v_offsets) r
             WHERE r.created_at >= p_since) t
     CROSS JOIN LATERAL (SELECT (v_offsets[t.n] - t.base_offset + 1)::integer AS k) h
     WHERE t.hashes[h.k] = p_hashes[v_positions[t.n]]
       AND (t.ttls IS NULL OR t.ttls[h.k] = 0 OR t.created_at > p_now - t.ttls[h.k] * interval '1 millisecond');
END
$$;
