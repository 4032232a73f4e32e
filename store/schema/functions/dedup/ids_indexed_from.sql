-- ids_indexed_from returns one row with the offset from which log_txns has all ids of a partition. It has purged those
-- below p_txns_start. Of a mirror's records it has only some: no generated ids, and none from before the window.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: log_txns_pkey, log_txns_id_bases.
CREATE FUNCTION ids_indexed_from(p_partition bigint, p_txns_start bigint) RETURNS TABLE (first bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT GREATEST(p_txns_start, 1 + COALESCE(
        (SELECT CASE WHEN t.id_hi = 0 THEN t.end_offset END FROM log_txns t WHERE t.partition_id = p_partition ORDER BY t.end_offset DESC LIMIT 1),
        (SELECT max(t.end_offset) FROM (SELECT x.end_offset FROM log_txns x WHERE x.id_hi = 0 AND x.partition_id = p_partition OFFSET 0) t)))
$$;
