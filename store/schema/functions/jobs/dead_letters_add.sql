-- dead_letters_add stores the dead letters that ack_apply or share_letters returned. It copies their
-- segments to dead_segments, so that they outlive the log's retention.
--
-- A merged segment can end where a shorter copy from before the merge ends. It is then
-- stored under a key below that copy, which may hold records that were compacted since.
--
-- Locks: dead_segments in ascending (partition, offset), which keeps a segment from
-- being deleted while it gains a letter. Indexes: log_segments_pkey, dead_segments_pkey.
CREATE FUNCTION dead_letters_add(p_letters jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_end    bigint;
    v_base   bigint;
    v_copied bigint[];  -- partition and end offset of the segment copied last
    g        log_segments;
    l        record;
BEGIN
    FOR l IN SELECT x.* FROM jsonb_to_recordset(p_letters)
                 AS x(queue bigint, partition bigint, "group" text, "offset" bigint, deliveries bigint, failures integer, reason text)
              ORDER BY x.partition, x."offset"
    LOOP
        IF (v_copied[1] = l.partition AND v_copied[2] >= l."offset") IS NOT TRUE THEN
            -- Read the row once: it may be merged before the next statement.
            SELECT x.* INTO g FROM log_segments x
             WHERE x.partition_id = l.partition AND x.end_offset >= l."offset" ORDER BY x.end_offset LIMIT 1;
            v_end := CASE WHEN g.base_offset <= l."offset" THEN g.end_offset END;
            WHILE v_end IS NOT NULL LOOP
                SELECT d.base_offset INTO v_base FROM dead_segments d WHERE d.partition_id = l.partition AND d.end_offset = v_end;
                IF NOT FOUND OR v_base <= l."offset" THEN
                    INSERT INTO dead_segments AS d (partition_id, end_offset, last_offset, base_offset, created_at, max_timestamp,
                                                    leader_epoch, records, size, header, data)
                    VALUES (l.partition, v_end, NULLIF(g.end_offset, v_end), g.base_offset, g.created_at, g.max_timestamp,
                            g.leader_epoch, g.records, g.size, g.header, g.data)
                    ON CONFLICT (partition_id, end_offset) DO UPDATE SET records = d.records
                    RETURNING d.base_offset INTO v_base;
                END IF;
                EXIT WHEN v_base <= l."offset";
                v_end := v_base - 1;
            END LOOP;
            v_copied := ARRAY[l.partition, v_end];
        END IF;
        INSERT INTO dead_letters (queue_id, partition_id, group_name, record_offset, segment_end, deliveries, failures, reason, died_at, aborted)
        VALUES (l.queue, l.partition, l."group", l."offset", v_end, l.deliveries, l.failures, l.reason, clock_timestamp(),
                aborted_transactions(l.partition, l."offset", l."offset"));
    END LOOP;
END
$$;
