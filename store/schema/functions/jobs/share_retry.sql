-- share_retry ends the retry delays or, with p_held, the holds of the records at the ascending p_offsets.
--
-- Locks: the caller holds that of share_lock. Indexes: those of share_retries_save.
CREATE FUNCTION share_retry(s share_progress, p_offsets bigint[], p_held boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    IF p_held AND s.unfinished > 0 THEN  -- the sweep may not have moved them yet
        PERFORM share_unlock(s, NULL, NULL);
        s := share_defer(s);
    END IF;
    UPDATE share_retries r SET due_at = v_now, held = false WHERE (r.due_at > v_now OR r.held) AND r.ctid = ANY (ARRAY(
        SELECT (SELECT x.ctid FROM share_retries x WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.record_offset = o)
          FROM unnest(p_offsets) o));
    IF FOUND THEN
        s.retry_at := LEAST(s.retry_at, v_now);
        s := share_retries_save(s);
    END IF;
    IF s.unfinished > 0 THEN  -- a record that an older release has delayed may have a range of its own instead
        UPDATE share_ranges r SET due_at = v_now, ready_at = v_now
         WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset BETWEEN p_offsets[1] AND p_offsets[cardinality(p_offsets)]
           AND r.last_offset = p_offsets[width_bucket(r.last_offset, p_offsets)] AND r.state = 'available' AND r.due_at > v_now;
    END IF;
    PERFORM share_save(s);
END
$$;
