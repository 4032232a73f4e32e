-- sink_order returns what a sink must know to apply the records of a row in their order. It returns no row if the topic does not exist.
--
--   partitions        0 for a queue with named partitions
--   placement         of key_disagreements, or null
--   grown_at          when partitions were last added, or null
--   older_partitions  up to 1,000 in which the group has not finished the records from before that
--
-- If p_partition is a partition of the topic, it also returns:
--
--   dead_offsets      those of the group's first 20,000 dead letters and unfinished replays from p_offset on
--   trimmed_to        the offset below which trimming may have left gaps, or 0
--
-- Locks: none. Indexes: that of queue names, dead_letters_place, and those of key_disagreements, group_lag and trimmed_to.
CREATE FUNCTION sink_order(p_topic text, p_group text, p_partition bigint, p_offset bigint)
RETURNS TABLE (partitions integer, placement jsonb, grown_at timestamptz, older_partitions bigint[], dead_offsets bigint[], trimmed_to bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    q queues;
BEGIN
    SELECT x.* INTO q FROM queues x WHERE x.name = p_topic AND x.deleted_at IS NULL;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    partitions := CASE WHEN q.fixed THEN q.partitions ELSE 0 END;
    grown_at := q.grown_at;
    trimmed_to := 0;
    IF q.key_placement ? 'stray' THEN
        placement := (SELECT d.placement FROM key_disagreements(q.id) d);
    END IF;
    IF p_partition = 0 AND q.grown_at IS NOT NULL THEN
        older_partitions := ARRAY(
            SELECT l.partition_id FROM group_lag(ARRAY[q.id], ARRAY[0], ARRAY[2147483647], false, ARRAY[1], ARRAY[p_group]) l
             WHERE l.pending > 0 AND l.oldest_at < q.grown_at LIMIT 1000);
    END IF;
    IF (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition) = q.id THEN
        trimmed_to := COALESCE(trimmed_to(p_partition), 0);
        dead_offsets := ARRAY(
            SELECT l.record_offset FROM dead_letters l
             WHERE l.partition_id = p_partition AND l.record_offset >= p_offset AND l.group_name = p_group AND l.replay IS DISTINCT FROM 'done'
             ORDER BY l.record_offset LIMIT 20000);
    END IF;
    RETURN NEXT;
END
$$;
