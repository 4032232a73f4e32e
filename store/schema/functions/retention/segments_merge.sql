-- segments_merge replaces the segments that end from p_first to p_last with one segment.
--
-- It returns false and changes nothing unless these segments still have the headers p_was,
-- share a leader epoch, hold no abort marker, and lie between the log start and the last
-- stable offset. They must not straddle the end of the compacted range, and in a compacted
-- queue they must be below it. The last row keeps its running values. log_txns is unchanged.
--
-- Locks: the partition's row, which excludes compaction and a rise of the log start; then
-- the object's row, shared. Indexes: the primary keys.
CREATE FUNCTION segments_merge(
    p_partition bigint, p_first bigint, p_last bigint, p_was bytea[],
    p_offsets bigint[], p_times timestamptz[], p_header bytea, p_data bytea
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_partition log_partitions;
    v_clean_to  bigint;
    g           record;
BEGIN
    SELECT * INTO v_partition FROM log_partitions WHERE id = p_partition FOR NO KEY UPDATE;
    IF NOT FOUND OR p_first < v_partition.start_offset THEN
        RETURN false;
    END IF;
    SELECT array_agg(x.header ORDER BY x.end_offset) AS headers, min(x.leader_epoch) <> max(x.leader_epoch) AS epochs,
           min(x.base_offset) AS base, max(x.end_offset) AS last, sum(x.records) AS records, sum(x.size) AS size
      INTO g FROM log_segments x WHERE x.partition_id = p_partition AND x.end_offset BETWEEN p_first AND p_last;
    v_clean_to := COALESCE((SELECT c.clean_to FROM log_compactions c WHERE c.partition_id = p_partition), 0);
    IF g.headers IS DISTINCT FROM p_was OR g.epochs OR g.last <> p_last OR g.base <> p_offsets[1]
       OR p_last >= (SELECT t.open_from FROM log_txns t WHERE t.partition_id = p_partition ORDER BY t.end_offset DESC LIMIT 1)
       OR EXISTS (SELECT FROM log_aborts a WHERE a.partition_id = p_partition AND a.marker_offset BETWEEN p_first AND p_last)
       OR p_last >= v_clean_to AND (p_first < v_clean_to OR (SELECT q.cleanup_compact FROM queues q WHERE q.id = v_partition.queue_id))
    THEN
        RETURN false;
    END IF;
    DELETE FROM log_segments WHERE partition_id = p_partition AND end_offset >= p_first AND end_offset < p_last;
    UPDATE log_segments
       SET base_offset = g.base, records = g.records, size = g.size, header = p_header, data = p_data,
           merged_offsets = p_offsets, merged_times = p_times
     WHERE partition_id = p_partition AND end_offset = p_last;
    -- If this commit is lost, the old rows are back. So appends need not wait for its flush.
    PERFORM set_config('synchronous_commit', 'off', true);
    RETURN true;
END
$$;
