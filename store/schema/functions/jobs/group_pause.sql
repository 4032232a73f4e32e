-- group_pause pauses or resumes a group in a queue, and returns whether that changed anything. It returns
-- null if the group has no subscription there. A retry with the same p_call returns the result of the
-- first attempt, so it cannot undo a later call. A pause replaces that of a conversion (see group_convert), and so outlasts it.
--
-- Locks: the call's advisory lock, then the subscription. Indexes: the primary keys.
CREATE FUNCTION group_pause(p_call uuid, p_queue bigint, p_group text, p_paused boolean) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_changed boolean := call_begin(p_call);
BEGIN
    IF v_changed IS NOT NULL THEN
        RETURN v_changed;
    END IF;
    SELECT (b.paused_at IS NOT NULL) <> p_paused OR b.paused_at IS NOT DISTINCT FROM 'infinity' INTO v_changed
      FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group FOR UPDATE;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    UPDATE subscriptions b SET paused_at = CASE WHEN p_paused THEN clock_timestamp() END WHERE b.queue_id = p_queue AND b.group_name = p_group AND v_changed;
    PERFORM call_end(p_call, to_jsonb(v_changed));
    RETURN v_changed;
END
$$;
