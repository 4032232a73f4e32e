-- share_cancel cancels one record of a share group or an unordered group. was is the record's earlier state or 'full', as
-- job_cancel returns it. holder is the member or lease that has the record's lock.
--
-- Locks: those of share_remove. The caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_cancel(s share_progress, p_offset bigint, p_acked_max integer, OUT was text, OUT holder text)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    was := (job_state(s.partition_id, s.group_name, p_offset)).state;
    IF was IN ('finished', 'dead') THEN
        RETURN;
    END IF;
    IF p_offset >= s.next_offset THEN
        s.skipped := ARRAY(SELECT unnest(CASE WHEN s.skipped_for = s.reset_id THEN s.skipped END || p_offset) ORDER BY 1);
        s.skipped_for := s.reset_id;
        s.next_offset := GREATEST(s.next_offset, (SELECT p.start_offset FROM log_partitions p WHERE p.id = s.partition_id));
        IF cardinality(s.skipped) > p_acked_max AND p_offset > s.next_offset THEN
            was := 'full';
        ELSE
            PERFORM share_progress_write(share_skipped_save(s));
        END IF;
        RETURN;
    END IF;

    SELECT x.member INTO holder FROM share_ranges x
     WHERE was = 'running' AND x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset >= p_offset ORDER BY x.last_offset LIMIT 1;
    PERFORM share_remove(s, ARRAY[p_offset]);
END
$$;
