-- log_start_raise raises a partition's log start to p_start, but not beyond the log's end. It never lowers it, and leaves the
-- deletion of segments to segments_purge. It returns the log start afterwards, or null if the partition does not exist.
--
-- Locks: the partition's row. Indexes: the primary keys.
CREATE FUNCTION log_start_raise(p_partition bigint, p_start bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_start bigint;
    v_end   bigint;
BEGIN
    SELECT start_offset INTO v_start FROM log_partitions WHERE id = p_partition FOR NO KEY UPDATE;
    SELECT COALESCE(max(end_offset) + 1, 0) INTO v_end FROM log_txns WHERE partition_id = p_partition;
    IF v_start < LEAST(p_start, v_end) THEN
        v_start := LEAST(p_start, v_end);
        PERFORM removal_record(p_partition, v_start, 'purged', p_counted => false);
        UPDATE log_partitions SET start_offset = v_start WHERE id = p_partition;
    END IF;
    RETURN v_start;
END
$$;
