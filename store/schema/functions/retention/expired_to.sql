-- expired_to returns the offset after a partition's leading expired segments, or null if there
-- are none. It reads at most p_rows segments. A segment has expired if it is below p_start, or
-- if it was stored before p_before and holds no record dated later. p_before may be null.
--
-- max_timestamp is a running maximum, so it can come from a deleted record. It proves that a
-- segment is old, but only the header proves that it is not.
--
-- Locks: none. Index: log_segments_pkey.
CREATE FUNCTION expired_to(p_partition bigint, p_start bigint, p_before timestamptz, p_rows integer) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_before_ms CONSTANT bigint := floor(extract(epoch FROM p_before) * 1000);
    v_next      bigint;
    s           record;
BEGIN
    FOR s IN SELECT x.base_offset, x.end_offset, x.created_at, x.max_timestamp, x.header FROM log_segments x
              WHERE x.partition_id = p_partition ORDER BY x.end_offset LIMIT p_rows
    LOOP
        IF s.end_offset >= p_start THEN
            EXIT WHEN p_before IS NULL OR s.created_at >= p_before;
            IF s.max_timestamp > v_before_ms THEN
                EXIT WHEN COALESCE(segment_timestamp(s.header, p_start - s.base_offset), s.max_timestamp) > v_before_ms;
            END IF;
        END IF;
        v_next := s.end_offset + 1;
    END LOOP;
    RETURN v_next;
END
$$;
