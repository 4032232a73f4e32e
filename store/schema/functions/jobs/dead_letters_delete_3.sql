-- dead_letters_delete_3 is dead_letters_delete_2. The letters' jobs count as discarded, unless they were replayed.
--
-- Locks: the call's advisory lock, those of dead_letters_end_1, then those of dead_letters_delete_2.
CREATE FUNCTION dead_letters_delete_3(p_call uuid, p_ids bigint[]) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF call_begin_1(p_call) IS NULL THEN
        PERFORM dead_letters_end_1(p_ids, 'discarded');
    END IF;
    RETURN dead_letters_delete_2(p_call, p_ids);
END
$$;
