-- kv_call applies operations on keys atomically, and returns the result of kv_apply. If a required operation does not apply,
-- no key is changed. A subtransaction undoes the changes without an error; only calls with a required operation pay for it.
--
-- A retry with the same p_call returns the result of the attempt that wrote. p_repeat marks a retry whose earlier attempt may
-- still be in flight. Its result is stored even if it wrote nothing, so that the late attempt cannot apply operations that
-- were reported as not applied.
--
-- Locks: those of call_begin, then those of kv_apply, then the row of calls.
CREATE FUNCTION kv_call(p_call uuid, p_repeat boolean, p_ops jsonb) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer jsonb := call_begin(p_call);
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    IF NOT jsonb_path_exists(p_ops, '$[*] ? (@.required == true)') THEN
        v_answer := kv_apply(p_ops);
    ELSE
        BEGIN
            v_answer := kv_apply(p_ops);
            IF v_answer ->> 'lost' IS NOT NULL THEN
                RAISE EXCEPTION USING ERRCODE = 'QT001';
            END IF;
        EXCEPTION WHEN SQLSTATE 'QT001' THEN
            v_answer := v_answer || '{"wrote": false}';
        END;
    END IF;
    IF (v_answer ->> 'wrote')::boolean OR p_repeat THEN
        PERFORM call_end(p_call, v_answer);
    ELSIF current_setting('synchronous_standby_names') = '' THEN
        -- Nothing was written: the commit need not wait for the disk. (As in append.)
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
    RETURN v_answer;
END
$$;
