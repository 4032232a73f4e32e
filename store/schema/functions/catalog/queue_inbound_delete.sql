-- queue_inbound_delete deletes what waits under the name of a live queue: its timers, and its pending and rejected outbox rows.
--
-- It returns done; more, if its time ran out; or locked, if another transaction holds a row, and then it has deleted nothing.
-- An application may hold one timer and wait for another. So both limits are below PostgreSQL's deadlock_timeout, which
-- would fail the application's transaction.
--
-- Each statement checks that the queue is still live, because a new queue may take the name at any moment.
--
-- Locks: the timers by key, then the outbox rows. Indexes: timers_pkey, outbox_pending_pkey, outbox_rejected_pkey. It reads the whole outbox.
CREATE FUNCTION queue_inbound_delete(p_queue bigint) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout TO '250ms'
AS $$
DECLARE
    c_time_max CONSTANT interval := '400 milliseconds';
    v_name     CONSTANT text := (SELECT q.name FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE);
    v_until    timestamptz;  -- counted from the first deletion, so that each call makes progress
    r          record;
BEGIN
    FOR r IN (SELECT t.timer_key AS key, NULL::bigint AS id FROM timers t WHERE t.queue = v_name ORDER BY t.timer_key)
             UNION ALL SELECT NULL, o.id FROM outbox_pending o WHERE o.queue = v_name
             UNION ALL SELECT NULL, o.id FROM outbox_rejected o WHERE o.queue = v_name
    LOOP
        IF clock_timestamp() > v_until THEN
            RETURN 'more';
        END IF;
        v_until := COALESCE(v_until, clock_timestamp() + c_time_max);
        IF r.key IS NOT NULL THEN
            DELETE FROM timers t USING queues q WHERE t.queue = v_name AND t.timer_key = r.key AND q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE;
            CONTINUE;
        END IF;
        DELETE FROM outbox_pending o USING queues q WHERE o.id = r.id AND q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE;
        IF NOT FOUND THEN  -- a broker may also have rejected it meanwhile
            DELETE FROM outbox_rejected o USING queues q WHERE o.id = r.id AND q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE;
        END IF;
    END LOOP;
    RETURN 'done';
EXCEPTION WHEN lock_not_available THEN
    RETURN 'locked';
END
$$;
