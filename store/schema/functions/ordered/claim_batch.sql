-- claim_batch returns the last offset of a batch that starts at p_next, and the size of its segments. The batch
-- has at most p_offsets offsets, ends below p_stable, and has only messages whose delay has passed. Its segments fit
-- p_bytes, except that the first may exceed it with p_first.
--
-- If there is no such batch, last is null. delayed_until or too_large is then set, if it is the reason.
--
-- Locks: none. Index: log_segments_pkey.
CREATE FUNCTION claim_batch(
    p_partition bigint, p_next bigint, p_stable bigint, p_delay_seconds integer, p_offsets integer, p_bytes bigint, p_first boolean,
    OUT last bigint, OUT bytes bigint, OUT delayed_until timestamptz, OUT too_large boolean
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_end  CONSTANT bigint := LEAST(p_next + p_offsets, p_stable) - 1;
    v_ripe CONSTANT timestamptz := CASE WHEN p_delay_seconds > 0 THEN clock_timestamp() - make_interval(secs => p_delay_seconds) END;
    s      record;
BEGIN
    bytes := 0;
    FOR s IN SELECT x.end_offset, x.base_offset, x.size, x.created_at, x.merged_offsets, x.merged_times FROM log_segments x
              WHERE x.partition_id = p_partition AND x.end_offset >= p_next
              ORDER BY x.end_offset
    LOOP
        EXIT WHEN GREATEST(s.base_offset, p_next) >= p_stable OR last IS NOT NULL AND s.base_offset > v_end;
        IF s.created_at > v_ripe THEN
            s.created_at := COALESCE(merged_time_at(s.merged_offsets, s.merged_times, p_next), s.created_at);
            delayed_until := s.created_at + make_interval(secs => p_delay_seconds);
            EXIT WHEN s.created_at > v_ripe;
            s.end_offset := LEAST(s.end_offset, merged_offset_after(s.merged_offsets, s.merged_times, v_ripe) - 1);
        END IF;
        IF bytes + s.size > p_bytes AND NOT (p_first AND last IS NULL) THEN
            too_large := last IS NULL;
            EXIT;
        END IF;
        bytes := bytes + s.size;
        last := LEAST(s.end_offset, v_end);
        EXIT WHEN last = v_end OR delayed_until IS NOT NULL;
    END LOOP;
END
$$;
