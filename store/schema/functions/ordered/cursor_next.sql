-- cursor_next returns the offset at which a cursor's next lease starts. That skips what retention or compaction
-- has removed, and completed messages after such a gap. If it skips completed messages, it stores the new offset, even if
-- nothing is left to lease.
--
-- Locks: the caller holds the cursor's. Indexes: the primary keys.
CREATE FUNCTION cursor_next(p_cursor cursors, p_log_start bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_next bigint := GREATEST(p_cursor.next_offset, p_log_start);
    v_base bigint;
BEGIN
    LOOP
        SELECT x.base_offset INTO v_base FROM log_segments x
         WHERE x.partition_id = p_cursor.partition_id AND x.end_offset >= v_next
         ORDER BY x.end_offset LIMIT 1;
        v_next := GREATEST(v_next, v_base);
        EXIT WHEN v_next <> ALL (p_cursor.acked);
        v_next := v_next + 1;
        IF v_next <> ALL (p_cursor.acked) THEN
            UPDATE cursors c SET next_offset = v_next, acked = ARRAY(SELECT a FROM unnest(c.acked) a WHERE a >= v_next ORDER BY a)
             WHERE c.partition_id = p_cursor.partition_id AND c.group_name = p_cursor.group_name;
        END IF;
    END LOOP;
    RETURN v_next;
END
$$;
