-- dead_letters_delete is dead_letters_delete_base. The letters' jobs count as discarded, unless they were replayed.
--
-- Locks: the call's advisory lock, those of dead_letters_end, then those of dead_letters_delete_base.
CREATE FUNCTION dead_letters_delete(p_call uuid, p_ids bigint[]) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF call_begin(p_call) IS NULL THEN
        PERFORM dead_letters_end(p_ids, 'discarded');
    END IF;
    RETURN dead_letters_delete_base(p_call, p_ids);
END
$$;
