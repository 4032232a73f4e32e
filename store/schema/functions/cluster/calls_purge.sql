-- calls_purge deletes up to about p_rows stored call results that are older than p_keep seconds by the database's clock.
--
-- It returns their number, and in upto the p_after for the next call. Starting there avoids another scan of the dead rows
-- that an open snapshot keeps.
--
-- Locks: the deleted rows, which only this function changes. Index: calls_called.
CREATE FUNCTION calls_purge(
    p_after timestamptz,
    p_keep  integer,
    p_rows  integer,
    OUT deleted integer,
    OUT upto    timestamptz
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_before CONSTANT timestamptz := clock_timestamp() - make_interval(secs => p_keep);
BEGIN
    deleted := 0;
    SELECT max(x.called_at) INTO upto
      FROM (SELECT c.called_at FROM calls c
             WHERE c.called_at > p_after AND c.called_at < v_before
             ORDER BY c.called_at LIMIT p_rows) x;
    IF upto IS NULL THEN
        upto := p_after;
        RETURN;
    END IF;
    DELETE FROM calls c WHERE c.called_at > p_after AND c.called_at <= upto;
    GET DIAGNOSTICS deleted = ROW_COUNT;
END
$$;
