-- timers_call applies timer operations atomically, and returns the result of timers_apply.
-- A retry with the same p_call returns the result of the attempt that committed.
-- Locks: those of call_begin, then the timers, then the row of calls.
CREATE FUNCTION timers_call(p_call uuid, p_ops jsonb) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer jsonb := call_begin(p_call);
BEGIN
    IF v_answer IS NULL THEN
        v_answer := timers_apply(p_ops);
        IF v_answer -> 'locked' IS NULL THEN
            PERFORM call_end(p_call, v_answer);
        END IF;
    END IF;
    RETURN v_answer;
END
$$;
