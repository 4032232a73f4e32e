-- leases_purge deletes about p_rows leases at most that ended after p_after, and more than p_keep seconds ago by the
-- database's clock. It returns the number deleted, and in upto the p_after for the next call. Starting there avoids
-- another scan of the dead rows that an open snapshot keeps.
--
-- Locks: the rows deleted. Index: leases_until.
CREATE FUNCTION leases_purge(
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
    SELECT max(x.until) INTO upto
      FROM (SELECT l.until FROM leases l
             WHERE l.until > p_after AND l.until < v_before
             ORDER BY l.until LIMIT p_rows) x;
    IF upto IS NULL THEN
        upto := p_after;
        RETURN;
    END IF;
    DELETE FROM leases l WHERE l.until > p_after AND l.until <= upto;
    GET DIAGNOSTICS deleted = ROW_COUNT;
END
$$;
