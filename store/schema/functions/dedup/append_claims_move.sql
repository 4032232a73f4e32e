-- append_claims_move is a step of append. append_claim assumed that all parts of a segment would be stored. After some
-- were cut out, this gives the remaining ids in dedup_index their real offsets, which start at p_base.
--
-- Locks: those rows, which append_claim has locked. Index: dedup_index_pkey.
CREATE FUNCTION append_claims_move(p_queue bigint, p_partition bigint, p_base bigint, p_hashes uuid[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE dedup_index x SET record_offset = p_base + u.i - 1
      FROM unnest(p_hashes) WITH ORDINALITY u(hash, i)
     CROSS JOIN LATERAL (SELECT y.ctid FROM dedup_index y WHERE y.queue_id = p_queue AND y.hash = u.hash LIMIT 1) e
     WHERE x.ctid = e.ctid AND x.partition_id = p_partition;
END
$$;
