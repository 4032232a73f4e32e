-- share_confirm runs before the broker sends the records that the share_apply call p_call granted to its want p_want (from 0).
-- It restarts their lock timeout, and counts a last attempt. It returns false if a lock was lost; the caller must
-- then call share_undo. It is idempotent. Once a last attempt is counted, a retry returns true even
-- if the lock is lost, because the record will not be delivered again.
--
-- Locks: the call's advisory lock, then that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_confirm(
    p_call uuid, p_want integer, p_partition bigint, p_group text, p_member text, p_session uuid, p_lock_ms bigint
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_uncounted CONSTANT text[] := '{0, 4}';  -- the path of that field; a last attempt is the only grant of its want
    v_result jsonb := call_begin(p_call);
    s        share_progress := share_lock(p_partition, p_group);
    v_held   boolean := false;
    g        record;
BEGIN
    IF (s.reset_id = (v_result ->> 'reset')::uuid) IS NOT TRUE THEN
        RETURN false;
    END IF;
    FOR g IN SELECT * FROM stored_grants(v_result -> 'grants' -> p_want) LOOP
        UPDATE share_ranges r
           SET due_at = clock_timestamp() + p_lock_ms * interval '1 millisecond', deliveries = g.deliveries, last_attempt = g.last_attempt
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset = g.last_offset AND r.first_offset = g.first_offset
           AND r.state = 'acquired' AND r.member = p_member AND r.session = p_session AND r.deliveries = g.counted;
        v_held := FOUND OR g.last_attempt AND NOT g.uncounted;
        EXIT WHEN NOT v_held;
        IF g.uncounted THEN
            UPDATE calls c SET answer = jsonb_set(c.answer, ARRAY['grants', p_want::text] || c_uncounted, '0') WHERE c.id = p_call;
        END IF;
    END LOOP;
    PERFORM share_progress_write(s);
    RETURN v_held;
END
$$;
