-- kv_purge deletes up to p_rows keys that have expired by the database's clock, in order of expiry and starting after p_after.
-- It returns their number, and in upto the p_after for the next call, which thus skips the dead rows of this one.
--
-- Locks: the keys' rows. A locked row is left to the next round. Index: kv_expires.
CREATE FUNCTION kv_purge(p_after timestamptz, p_rows integer, OUT deleted integer, OUT upto timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();  -- a constant bounds the index scan
    k     record;
BEGIN
    deleted := 0;
    upto := p_after;
    FOR k IN SELECT x.ns, x.key, x.expires_at FROM kv x
              WHERE x.expires_at < 'infinity' AND x.expires_at > p_after AND x.expires_at <= v_now
               
              ORDER BY x.expires_at LIMIT p_rows FOR UPDATE SKIP LOCKED
    LOOP
        DELETE FROM kv x WHERE x.ns = k.ns AND x.key = k.key;
        deleted := deleted + 1;
        upto := k.expires_at;
    END LOOP;
END
$$;
