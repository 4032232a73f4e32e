-- standby_wait makes the current transaction wait for the synchronous standby
-- when it commits, even if it has only read. It always returns true.
--
-- A commit whose wait for the standby was canceled is visible but not replicated,
-- so a retry that finds its rows must not report success yet. PostgreSQL waits only
-- for a transaction that has an id and has written WAL. A row lock provides both,
-- and needs no table space. The commit record follows everything the transaction
-- has read, so the standby confirms all of that too.
--
-- Call it last: it does nothing if the transaction has already written or locked a row.
--
-- Locks: the cluster row, FOR KEY SHARE, which does not conflict with its updates.
CREATE FUNCTION standby_wait() RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF current_setting('synchronous_standby_names') = '' THEN
        RETURN true;
    END IF;
    BEGIN
        IF pg_current_xact_id_if_assigned() IS NOT NULL THEN
            RETURN true;
        END IF;
    EXCEPTION WHEN OTHERS THEN
        NULL; -- denied; taking the lock is always correct
    END;
    PERFORM FROM cluster FOR KEY SHARE;
    RETURN true;
END
$$;
