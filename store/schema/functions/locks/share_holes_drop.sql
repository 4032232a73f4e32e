-- share_holes_drop deletes up to c_rows_max rows of share_retries at offsets where the broker's proposal has no deliverable
-- record, as after compaction. Replays stay. It returns the new progress.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: those of share_retries_delete.
CREATE FUNCTION share_holes_drop(s share_progress, p_firsts bigint[], p_lasts bigint[], p_producers bigint[]) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_hole     CONSTANT bigint := -2;
    c_rows_max CONSTANT integer := 10000;
BEGIN
    IF (s.retries > 0 AND p_firsts[array_position(p_producers, c_hole)] < s.next_offset) IS NOT TRUE THEN
        RETURN s;
    END IF;
    RETURN share_retries_delete(s, ARRAY(
        SELECT y.ctid FROM unnest(p_firsts, p_lasts, p_producers) u(first, last, producer)
         CROSS JOIN LATERAL (SELECT x.ctid FROM share_retries x
                              WHERE u.producer = c_hole AND x.partition_id = s.partition_id AND x.group_name = s.group_name
                                AND x.record_offset BETWEEN u.first AND u.last AND x.dead_segment IS NULL
                              ORDER BY x.record_offset OFFSET 0) y
         LIMIT c_rows_max));
END
$$;
