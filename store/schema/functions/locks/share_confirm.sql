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
    v_result jsonb := call_begin(p_call);
    v_grants jsonb := v_result -> 'grants' -> p_want;
    s        share_progress := share_lock(p_partition, p_group);
    v_held   boolean := false;
    g        jsonb;
BEGIN
    IF (s.reset_id = (v_result ->> 'reset')::uuid) IS NOT TRUE THEN
        RETURN false;
    END IF;
    FOR i IN 0 .. COALESCE(jsonb_array_length(v_grants), 0) - 1 LOOP
        g := v_grants -> i;
        UPDATE share_ranges r
           SET due_at = clock_timestamp() + p_lock_ms * interval '1 millisecond', deliveries = (g -> 2)::integer, last_attempt = g -> 3 = '1'
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset = (g -> 1)::bigint AND r.first_offset = (g -> 0)::bigint
           AND r.state = 'acquired' AND r.member = p_member AND r.session = p_session AND r.deliveries = (g -> 2)::integer - (g -> 4)::integer;
        v_held := FOUND;
        EXIT WHEN NOT v_held;
        IF g -> 4 = '1' THEN
            UPDATE calls c SET answer = jsonb_set(c.answer, ARRAY['grants', p_want::text, i::text, '4'], '0') WHERE c.id = p_call;
        END IF;
    END LOOP;
    PERFORM share_progress_write(s);
    RETURN v_held OR COALESCE(v_grants #> '{0,3}' = '1' AND v_grants #> '{0,4}' = '0', false);
END
$$;
