-- ranges_to_retries moves the records of a group without live locks from share_ranges to share_retries, or to the dead
-- letters. It returns the partitions with unfinished records, for retries_rekey.
--
-- Locks: the caller holds those of share_partitions. Then those of dead_letters_add. Indexes: the primary keys.
CREATE FUNCTION ranges_to_retries(p_group text, p_partitions bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_begun   bigint[] := '{}';
    v_letters jsonb := '[]';
    v_start   bigint;
    s         share_progress;
BEGIN
    FOR s IN SELECT x.* FROM share_progress x WHERE x.partition_id = ANY (p_partitions) AND x.group_name = p_group AND x.unfinished + x.retries > 0 LOOP
        SELECT p.start_offset INTO v_start FROM log_partitions p WHERE p.id = s.partition_id;
        PERFORM share_unlock(s, NULL, v_start);
        s := share_defer(s);  -- first those that keep their delay
        s := share_defer(s, p_blocked => ARRAY(SELECT r.last_offset FROM share_ranges r
                                                  WHERE r.partition_id = s.partition_id AND r.group_name = p_group ORDER BY 1));
        s := share_retries_delete(s, ARRAY(SELECT r.ctid FROM share_retries r WHERE r.partition_id = s.partition_id AND r.group_name = p_group
                                                AND r.record_offset < v_start AND r.dead_segment IS NULL));
        v_letters := v_letters || share_letters(s, NULL, NULL);
        UPDATE share_progress x SET awaited_keys = NULL WHERE x.partition_id = s.partition_id AND x.group_name = p_group AND x.version = s.version;
        s := share_progress_write(s);
        IF s.unfinished + s.retries > 0 THEN
            v_begun := array_append(v_begun, s.partition_id);
        END IF;
    END LOOP;
    PERFORM dead_letters_add(v_letters);
    RETURN v_begun;
END
$$;
