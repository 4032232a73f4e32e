-- keeps_dead_letters reports whether a queue's HTTP groups store a dead letter after a message's last failure.
--
-- Locks: none.
CREATE FUNCTION keeps_dead_letters(p_queue queues) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT NOT (p_queue.dlq_disabled AND p_queue.dlq_after_retries_disabled)
$$;
