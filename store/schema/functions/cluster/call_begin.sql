-- call_begin begins a call that must take effect only once, however often it is retried. p_call identifies the call.
--
-- It waits for any attempt in flight, and returns the result that an earlier attempt stored with call_end. If there is none,
-- it returns null. The caller then does its work, and calls call_end in the same transaction.
--
-- Use it as the first statement of a VOLATILE function, so that later statements see all that an earlier attempt committed.
--
-- Locks: an advisory lock on the call id, before any row lock and until the transaction ends. Only attempts of the same
-- call contend for it. Index: calls_pkey.
CREATE FUNCTION call_begin(p_call uuid) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_call::text, 0));
    -- A statement of its own: its snapshot is taken after the wait.
    RETURN (SELECT c.answer FROM calls c WHERE c.id = p_call);
END
$$;
