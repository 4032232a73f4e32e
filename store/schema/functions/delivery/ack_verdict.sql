-- ack_verdict decides what happens to a message after an outcome, in every kind of group. README.md lists the outcomes and verdicts.
--
-- Locks: none.
CREATE FUNCTION ack_verdict(
    p_queue         queues,
    p_outcome       text,
    p_failures      integer,  -- needed for 'failed': the message's failures, including this one
    p_last_delivery boolean,  -- needed for 'failed': this was its last permitted delivery
    p_dead_letters  boolean   -- record locks decide at the delivery whether dead letters are kept; null: as the queue says now
) RETURNS text
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE
        WHEN p_outcome = 'completed' THEN 'complete'
        -- These are not failures. After the last permitted delivery, 'exhausted' follows a 'retry' as it follows an expired lease.
        WHEN p_outcome IN ('retry', 'postpone') THEN 'redeliver'
        WHEN p_outcome = 'failed' AND p_failures <= p_queue.retry_limit AND NOT p_last_delivery THEN 'redeliver'
        -- The consumer has asked for a dead letter, so no option prevents it.
        WHEN p_outcome = 'dlq' THEN 'dead_letter'
        -- This was the last failure. A record that a share consumer rejects is never held.
        WHEN p_outcome IN ('failed', 'exhausted') AND p_queue.hold_failed THEN 'hold'
        WHEN COALESCE(p_dead_letters, keeps_dead_letters(p_queue)) THEN 'dead_letter'
        ELSE 'skip' END
$$;
