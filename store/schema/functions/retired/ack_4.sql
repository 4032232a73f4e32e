-- ack_4 runs acks_apply_3 once per call id. A retry returns the result of the first attempt.
--
-- Locks: the call's advisory lock, then the locks of acks_apply_3. Index: calls_pkey.
CREATE FUNCTION ack_4(p_call uuid, p_acks jsonb, p_acked_max integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result jsonb := call_begin_1(p_call);
BEGIN
    IF v_result IS NULL THEN
        v_result := acks_apply_3(p_acks, p_acked_max);
        PERFORM call_end_1(p_call, v_result);
    END IF;
    RETURN v_result;
END
$$;
