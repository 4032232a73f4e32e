-- ids_resolve returns the lowest offset at or above p_from of each hash in p_hashes, and of each generated id, whose halves
-- are in p_uid_hi and p_uid_lo. i counts the hashes from 1, and the generated ids from -1 downwards. An id has no row if
-- log_txns lacks it, or has it only in aborted transactions.
--
-- It is a function so that it can force a hash join, as rows_probe does.
--
-- Locks: none. Indexes: log_txns_pkey and those of record_holder.
CREATE FUNCTION ids_resolve(
    p_partition bigint,
    p_from      bigint,
    p_hashes    uuid[],
    p_uid_hi    bigint[],
    p_uid_lo    bigint[]
) RETURNS TABLE (i integer, off bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_nestloop = off
SET enable_mergejoin = off
AS $$
#variable_conflict use_column
DECLARE
    c_nil CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_abort CONSTANT bigint := (SELECT t.last_abort FROM log_txns t WHERE t.partition_id = p_partition ORDER BY t.end_offset DESC LIMIT 1);
BEGIN
    RETURN QUERY
    WITH mine AS MATERIALIZED (
        SELECT m.h, m.i::integer AS i FROM unnest(p_hashes) WITH ORDINALITY m(h, i) WHERE m.h <> c_nil
    ), uids AS MATERIALIZED (
        SELECT u.hi, u.lo, -u.i::integer AS i FROM unnest(p_uid_hi, p_uid_lo) WITH ORDINALITY u(hi, lo, i)
    ), rows AS MATERIALIZED (
        SELECT t.base_offset, t.end_offset, t.id_hi, t.id_lo, t.hashes
          FROM log_txns t
         WHERE t.partition_id = p_partition AND t.end_offset >= p_from
    ), found AS MATERIALIZED (
        SELECT mine.i, t.base_offset + th.k - 1 AS off
          FROM rows t CROSS JOIN LATERAL unnest(t.hashes) WITH ORDINALITY th(h, k)
          JOIN mine ON mine.h = th.h
        UNION ALL
        -- A generated id follows from its row's id base, unless that offset has a hash.
        SELECT uids.i, t.base_offset + (uids.lo - t.id_lo)
          FROM rows t JOIN uids ON uids.hi = t.id_hi
         WHERE uids.lo >= t.id_lo AND uids.lo <= t.id_lo + (t.end_offset - t.base_offset)
           AND (cardinality(t.hashes) = 0 OR t.hashes[(uids.lo - t.id_lo + 1)::integer] = c_nil)
    )
    SELECT f.i, min(f.off) FROM found f
     WHERE f.off >= p_from AND CASE WHEN f.i > 0 AND f.off < v_abort THEN record_holder(p_partition, f.off, NULL) END IS NULL
     GROUP BY f.i;
END
$$;
