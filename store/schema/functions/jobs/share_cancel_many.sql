-- share_cancel_many is cursor_skip for a share group or an unordered group. It cancels the unfinished records at the ascending p_offsets, which are
-- all in the state p_state. It returns their offsets, each with the member or lease that has its lock, or null. It leaves out the records
-- that the group has not reached if more than p_acked_max of those would be canceled.
--
-- Locks: those of share_remove. The caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_cancel_many(s share_progress, p_offsets bigint[], p_state text, p_acked_max integer, OUT offsets bigint[], OUT holders text[])
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_ahead CONSTANT bigint[] := p_offsets[width_bucket(s.next_offset - 1, p_offsets) + 1 :];
BEGIN
    offsets := p_offsets[: cardinality(p_offsets) - cardinality(v_ahead)];
    holders := ARRAY(SELECT (SELECT x.member FROM share_ranges x
                              WHERE p_state = 'running' AND x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset >= o
                              ORDER BY x.last_offset LIMIT 1) FROM unnest(offsets) o);
    IF offsets <> '{}' THEN
        PERFORM share_remove(s, offsets);
    END IF;
    IF v_ahead = '{}' THEN
        RETURN;
    ELSIF offsets <> '{}' THEN
        s := share_lock(s.partition_id, s.group_name);
    END IF;
    s.skipped := ARRAY(SELECT unnest(CASE WHEN s.skipped_for = s.reset_id THEN s.skipped END || v_ahead) ORDER BY 1);
    s.skipped_for := s.reset_id;
    s.next_offset := GREATEST(s.next_offset, (SELECT p.start_offset FROM log_partitions p WHERE p.id = s.partition_id));
    IF cardinality(s.skipped) <= p_acked_max OR v_ahead[1] <= s.next_offset THEN
        PERFORM share_progress_write(share_skipped_save(s));
        offsets := p_offsets;
    END IF;
END
$$;
