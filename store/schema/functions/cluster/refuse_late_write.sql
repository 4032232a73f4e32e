-- refuse_late_write fails if the statement arrived after p_deadline, and otherwise returns true.
--
-- The deadline is the end of the heartbeat under which a broker sent the write. After it, the cluster may have
-- dropped that broker, and its client may have gone on at another. SQLSTATE 55006 is retriable.
--
-- The function is STABLE, so that PostgreSQL evaluates it before the write.
--
-- Locks: none.
CREATE FUNCTION refuse_late_write(p_deadline timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF statement_timestamp() >= p_deadline THEN
        RAISE EXCEPTION 'the write arrived % after the heartbeat of its broker had expired', statement_timestamp() - p_deadline
            USING ERRCODE = '55006';
    END IF;
    RETURN true;
END
$$;
