-- append_shifts keeps the appends of Kafka transactions on the fast path while other brokers write their
-- markers. It waits up to 50 ms for each partition; such a commit holds them together. For each segment, it then
-- returns how far the log has grown beyond p_base. Its caller, append_fast, adds that to the offsets.
--
-- The result is 0, so that append_fast skips a segment behind the end, if the new rows may hold an earlier
-- attempt or one of its ids, or are too many to compare. That function checks the end again under the lock.
--
-- Locks: partitions in ascending id, or none. Indexes: log_partitions_pkey, log_txns_pkey.
CREATE FUNCTION append_shifts(
    -- As in append_fast:
    p_partition bigint[], p_base bigint[], p_id_hi bigint[], p_id_lo bigint[], p_hashes uuid[], p_hashes_at integer[]
) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout = '50ms'
AS $$
DECLARE
    c_shift_max CONSTANT bigint := 256;
BEGIN
    BEGIN
        PERFORM FROM log_partitions p WHERE p.id = ANY (p_partition) ORDER BY p.id FOR NO KEY UPDATE;
    EXCEPTION WHEN lock_not_available THEN
        NULL;  -- append_fast takes the free partitions
    END;
    RETURN ARRAY(
        SELECT CASE WHEN t.shift BETWEEN 1 AND c_shift_max AND (
                         SELECT true FROM log_txns x
                          WHERE x.partition_id = p_partition[i] AND x.end_offset >= p_base[i]
                            AND (x.id_hi = p_id_hi[i] AND x.id_lo = p_id_lo[i] OR x.hashes && p_hashes[p_hashes_at[i] + 1 : p_hashes_at[i + 1]])
                          ORDER BY x.end_offset LIMIT 1) IS NULL
                    THEN t.shift ELSE 0 END
          FROM generate_subscripts(p_partition, 1) i
          LEFT JOIN LATERAL (SELECT x.end_offset + 1 - p_base[i] AS shift FROM log_txns x
                              WHERE x.partition_id = p_partition[i] ORDER BY x.end_offset DESC LIMIT 1) t ON true
         ORDER BY i);
END
$$;
