-- skips_add merges rows into group_skips for the partitions in p_partitions. A null start_offset keeps the stored one.
--
-- Locks: those rows. The caller holds the group's cursor or record locks in each of p_partitions. Indexes: the primary keys.
CREATE FUNCTION skips_add(p_skips group_skips[], p_partitions bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO group_skips AS k SELECT s.* FROM unnest(p_skips) s WHERE s.partition_id IN (SELECT unnest(p_partitions))
        ON CONFLICT (group_name, partition_id) DO UPDATE
       SET start_offset = COALESCE(EXCLUDED.start_offset, k.start_offset), placed = EXCLUDED.placed,
           passed = (k.passed + EXCLUDED.passed) * int8multirange(int8range((SELECT p.start_offset FROM log_partitions p WHERE p.id = k.partition_id), NULL));
END
$$;
