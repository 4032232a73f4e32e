-- call_end stores the result of a call, so that call_begin returns it to retries until calls_purge deletes it after 900 s.
-- Call it in the transaction of the call's other writes, after call_begin has returned null.
--
-- Locks: only its new row of calls. Index: calls_pkey.
CREATE FUNCTION call_end(p_call uuid, p_answer jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO calls (id, answer) VALUES (p_call, p_answer);
END
$$;
