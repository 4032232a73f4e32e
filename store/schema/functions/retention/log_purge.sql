-- log_purge deletes a partition's messages below p_before at a user's request. It raises the log
-- start, and cancels up to p_replays replays below that offset, even if the log has lost them already.
--
-- A purge by time passes the time from which it derived p_before. The log cannot date the records
-- that it has lost, so their replays stay from the first dead segment that is not older.
--
-- log_start is null if the partition is gone. If replays may be left, resume is the p_before of a
-- further call, which needs no time.
--
-- Locks: the partition's row, then those of replays_cancel. Indexes: the primary keys.
CREATE FUNCTION log_purge(
    p_partition bigint, p_before bigint, p_timestamp bigint, p_replays integer, OUT log_start bigint, OUT resume bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_former bigint;
    v_point  bigint := p_before;
BEGIN
    SELECT p.start_offset INTO v_former FROM log_partitions p WHERE p.id = p_partition FOR NO KEY UPDATE;
    log_start := log_start_raise(p_partition, p_before);
    IF p_timestamp IS NOT NULL THEN
        v_point := LEAST(p_before, (SELECT d.base_offset FROM dead_segments d
                                     WHERE d.partition_id = p_partition AND d.base_offset < v_former AND d.max_timestamp >= p_timestamp
                                     ORDER BY d.end_offset LIMIT 1));
    END IF;
    IF replays_cancel(p_partition, v_point, p_replays) = p_replays THEN
        resume := v_point;
    END IF;
END
$$;
