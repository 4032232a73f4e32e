-- ack applies the acks of HTTP groups, by running acks_apply once per call id. A retry returns the result of the first attempt.
--
-- Locks: the call's advisory lock, then the locks of acks_apply. Index: calls_pkey.
CREATE FUNCTION ack(p_call uuid, p_acks jsonb, p_acked_max integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result jsonb := call_begin(p_call);
BEGIN
    IF v_result IS NULL THEN
        v_result := acks_apply(p_acks, p_acked_max);
        PERFORM call_end(p_call, v_result);
    END IF;
    RETURN v_result;
END
$$;
