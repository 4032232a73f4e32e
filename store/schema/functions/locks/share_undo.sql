-- share_undo undoes the grants to want p_want (from 0) of the share_apply call p_call, whose records were not sent. The
-- delivery stops counting even if the locks have expired and the records were acquired again. If that call has not
-- arrived yet, it will do nothing when it does. share_undo is idempotent, and returns whether a record changed.
--
-- Ranges are split but never joined, so a range lies either inside a grant or outside it.
--
-- Locks: the call's advisory lock, then that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_undo(p_call uuid, p_want integer, p_partition bigint, p_group text, p_member text, p_session uuid) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result  jsonb := call_begin(p_call);
    v_grants  jsonb := COALESCE(v_result -> 'grants' -> p_want, '[]');
    v_changed boolean := false;
    s         share_progress;
    g         record;
BEGIN
    IF v_result IS NULL THEN
        PERFORM call_end(p_call, '{}');
    END IF;
    IF v_grants = '[]' THEN
        RETURN false;
    END IF;
    s := share_lock(p_partition, p_group);
    IF s.reset_id IS DISTINCT FROM (v_result ->> 'reset')::uuid THEN
        RETURN false;
    END IF;
    FOR g IN SELECT * FROM stored_grants(v_grants) LOOP
        -- A rejected record without a reason has reached the delivery limit.
        UPDATE share_ranges r SET state = 'available', due_at = '-infinity'
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset BETWEEN g.first_offset AND g.last_offset
           AND (r.state = 'acquired' AND r.member = p_member AND r.session = p_session AND r.deliveries <= g.counted
                OR r.state = 'rejected' AND r.reason IS NULL AND NOT g.uncounted);
        v_changed := v_changed OR FOUND;
        CONTINUE WHEN g.uncounted;
        UPDATE share_ranges r SET deliveries = GREATEST(r.deliveries - 1, 0), last_attempt = false
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset BETWEEN g.first_offset AND g.last_offset;
        v_changed := v_changed OR FOUND;
        UPDATE share_retries r SET deliveries = GREATEST(r.deliveries - 1, 0)
         WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset BETWEEN g.first_offset AND g.last_offset;
    END LOOP;
    UPDATE calls c SET answer = jsonb_set(c.answer, ARRAY['grants', p_want::text], '[]') WHERE c.id = p_call;
    PERFORM share_progress_write(s);
    RETURN v_changed;
END
$$;
