-- trimmed_to returns the offset below which segments_trim may have deleted records of a partition, or null. Like compaction, it leaves
-- the running total_size unchanged, so the size of the segments that end below that offset must be added up.
--
-- Locks: none. Index: log_trims_pkey.
CREATE FUNCTION trimmed_to(p_partition bigint) RETURNS bigint
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT t.next_offset FROM log_trims t WHERE t.partition_id = p_partition ORDER BY t.next_offset DESC LIMIT 1);
END
$$;
