-- segments_compact replaces segments of one partition with their compacted versions, and deletes those with no records left.
-- It returns how many it has processed, or null if the queue is deleted or no longer compacted.
--
-- A segment must still have the end offset p_end and the header p_was. A header has each batch's length and record count, and
-- compaction only removes records, so no two versions share a header. After a retry or another broker's compaction, a segment
-- may not match. The function then stops, because a tombstone may be removed only when everything below it is compacted.
--
-- It also stops rather than delete the partition's last segment or lower its end, so that a read below the log's end always
-- finds a segment. log_txns is unchanged, so offsets, ids and deduplication are not affected.
--
-- Locks: the partition's row, so appends wait while the segments are written. Indexes: the primary keys.
CREATE FUNCTION segments_compact(
    p_partition bigint,
    p_end       bigint[],
    p_was       bytea[],    -- the header read
    p_new_end   bigint[],   -- at most p_end
    p_records   integer[],  -- 0: nothing is left
    p_size      integer[],  -- bytes as served
    p_header    bytea[],
    p_data      bytea[]
) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_last bigint;
    v_done integer := 0;
BEGIN
    PERFORM FROM log_partitions WHERE id = p_partition FOR NO KEY UPDATE;
    PERFORM FROM log_partitions p
      CROSS JOIN LATERAL (SELECT x.cleanup_compact, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
     WHERE p.id = p_partition AND q.cleanup_compact AND q.deleted_at IS NULL;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    SELECT x.end_offset INTO v_last FROM log_segments x WHERE x.partition_id = p_partition
     ORDER BY x.end_offset DESC LIMIT 1;
    FOR i IN 1 .. cardinality(p_end) LOOP
        IF p_end[i] = v_last AND (p_records[i] = 0 OR p_new_end[i] <> v_last) THEN
            EXIT;
        END IF;
        IF p_records[i] = 0 THEN
            DELETE FROM log_segments
             WHERE partition_id = p_partition AND end_offset = p_end[i] AND header = p_was[i];
        ELSE
            UPDATE log_segments
               SET end_offset = p_new_end[i], records = p_records[i], size = p_size[i],
                   header = p_header[i], data = p_data[i]
             WHERE partition_id = p_partition AND end_offset = p_end[i] AND header = p_was[i];
        END IF;
        EXIT WHEN NOT FOUND;
        v_done := v_done + 1;
    END LOOP;
    RETURN v_done;
END
$$;
