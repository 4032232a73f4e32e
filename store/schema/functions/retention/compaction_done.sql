-- compaction_done records how far a partition is compacted.
--
-- If two brokers report, the higher p_clean_to wins. A report with the same p_clean_to replaces the stored one, because it
-- has the newer due time for tombstones.
--
-- Locks: the partition's row, so that no row is left behind for a partition that is being deleted. Index: log_compactions_pkey.
CREATE FUNCTION compaction_done(
    p_partition      bigint,
    p_clean_to       bigint,
    p_clean_bytes    bigint,
    p_clean_total    bigint,
    p_tombstones_due timestamptz
) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM FROM log_partitions WHERE id = p_partition FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    INSERT INTO log_compactions AS c VALUES (p_partition, p_clean_to, p_clean_bytes, p_clean_total, p_tombstones_due)
    ON CONFLICT (partition_id) DO UPDATE
       SET clean_to = EXCLUDED.clean_to, clean_bytes = EXCLUDED.clean_bytes, clean_total = EXCLUDED.clean_total,
           tombstones_due = EXCLUDED.tombstones_due
     WHERE c.clean_to <= EXCLUDED.clean_to;
END
$$;
