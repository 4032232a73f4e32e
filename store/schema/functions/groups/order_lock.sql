-- order_lock orders the creation of groups against changes of their queues' order. A change therefore sees each group that has
-- taken the earlier order. The locks go by the queues' names, because a change takes its lock before it reads the queue.
--
-- A pop by label may cover more queues than PostgreSQL has locks, so queues share them.
--
-- Locks: the advisory locks of the queues' orders, which precede all other locks.
CREATE FUNCTION order_lock(p_queue_names text[], p_exclusive boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_locks CONSTANT integer := 256;
    v_key   bigint;
BEGIN
    FOR v_key IN SELECT DISTINCT hashtextextended('order ' || (hashtext(n) & (c_locks - 1)), hashtext(current_schema())::bigint + 1)
                   FROM unnest(p_queue_names) n WHERE n IS NOT NULL ORDER BY 1
    LOOP
        IF p_exclusive THEN
            PERFORM pg_advisory_xact_lock(v_key);
        ELSE
            PERFORM pg_advisory_xact_lock_shared(v_key);
        END IF;
    END LOOP;
END
$$;
