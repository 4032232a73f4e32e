-- compaction_spared returns the first offset of the segments that stand in for Kafka's active
-- segment, or null if there are none. They lie at least partly in the newest segment.bytes, and
-- are younger than segment.ms, p_lag_max_ms and an hour. Sizes and times never decrease, so it
-- uses binary search, from offset p_from on.
--
-- Locks: none. Index: log_segments_pkey.
CREATE FUNCTION compaction_spared(p_partition bigint, p_from bigint, p_now timestamptz, p_configs jsonb, p_lag_max_ms bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    -- The Go API can store any text as a config.
    v_ms    CONSTANT bigint := substring(COALESCE(p_configs ->> 'segment.ms', p_configs ->> 'default:segment.ms'), '^[0-9]{1,18}$');
    v_bytes CONSTANT bigint := substring(COALESCE(p_configs ->> 'segment.bytes', p_configs ->> 'default:segment.bytes'), '^[0-9]{1,18}$');
    v_since CONSTANT timestamptz := p_now - LEAST(v_ms, p_lag_max_ms, 3600000) * interval '1 millisecond';
    v_total bigint;
    v_best  bigint;
    v_lo    bigint := p_from;
    v_hi    bigint;
    s       record;
BEGIN
    SELECT x.base_offset, x.end_offset, x.created_at, x.total_size INTO s FROM log_segments x
     WHERE x.partition_id = p_partition ORDER BY x.end_offset DESC LIMIT 1;
    IF NOT FOUND OR s.created_at <= v_since THEN
        RETURN NULL;
    END IF;
    v_total := s.total_size - COALESCE(v_bytes, 1073741824);
    v_best := s.base_offset;
    v_hi := v_best - 1;
    WHILE v_lo <= v_hi LOOP
        SELECT x.base_offset, x.end_offset, x.created_at, x.total_size INTO s FROM log_segments x
         WHERE x.partition_id = p_partition AND x.end_offset >= (v_lo + v_hi) / 2 ORDER BY x.end_offset LIMIT 1;
        EXIT WHEN NOT FOUND;
        IF s.created_at > v_since AND s.total_size > v_total THEN
            v_best := s.base_offset;
            v_hi := LEAST(v_best, (v_lo + v_hi) / 2) - 1;
        ELSE
            v_lo := s.end_offset + 1;
        END IF;
    END LOOP;
    RETURN v_best;
END
$$;
