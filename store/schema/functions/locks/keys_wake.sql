-- keys_wake ends the wait of the lowest record of each key in p_keys, unless that record is delayed or held. It returns the new
-- progress. No key in p_keys may be in share_ranges.
--
-- The p_available lowest of these records become available in share_ranges. The others become due in share_retries, where
-- they cost the group's calls nothing. Their due times ascend with their offsets, so that brokers read the log in order.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: share_retries_key and those of share_retries_save.
CREATE FUNCTION keys_wake(s share_progress, p_keys bigint[], p_available integer) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_sort = off
AS $$
DECLARE
    v_rows  tid[];
    v_first timestamptz;
BEGIN
    v_rows := ARRAY(SELECT f.row_id FROM unnest(p_keys) k, key_first(s, k) f WHERE f.blocked ORDER BY f.record_offset);
    IF cardinality(v_rows) > p_available THEN
        v_first := clock_timestamp() - cardinality(v_rows) * interval '1 microsecond';
        FOR i IN p_available + 1 .. cardinality(v_rows) LOOP
            UPDATE share_retries r SET due_at = v_first + i * interval '1 microsecond' WHERE r.ctid = v_rows[i];
        END LOOP;
        s.retry_at := LEAST(s.retry_at, v_first);
        s := share_retries_save(s);
    END IF;
    RETURN share_restore(s, v_rows[: p_available]);
END
$$;
