-- share_retries_delete deletes rows of share_retries, which finishes their records. The lowest remaining record of each of their
-- keys becomes due, unless it is delayed or held. It stays in share_retries, because the size of share_ranges is limited.
-- Keys in s.awaited_keys are left to share_save.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: share_retries_key and those of share_retries_save.
CREATE FUNCTION share_retries_delete(s share_progress, p_rows tid[]) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_keys bigint[];
BEGIN
    WITH deleted AS (
        DELETE FROM share_retries r WHERE r.ctid = ANY (p_rows) RETURNING r.key
    )
    SELECT s.retries - count(*), array_agg(d.key) FILTER (WHERE d.key IS NOT NULL) INTO s.retries, v_keys FROM deleted d;
    IF v_keys IS NOT NULL THEN
        s := keys_wake(s, ARRAY(SELECT unnest(v_keys) EXCEPT SELECT unnest(s.awaited_keys)), p_available => 0);
    END IF;
    RETURN share_retries_save(s);
END
$$;
