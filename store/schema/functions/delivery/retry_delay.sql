-- retry_delay returns how many milliseconds a message waits for its redelivery, or null if it does not wait. The delay of
-- the ack, p_requested, comes first. Without one, only a failure waits, and longer with each of the message's p_failures.
-- Jitter only shortens a delay, so the cap holds, and messages at the cap still spread out.
--
-- Locks: none.
CREATE FUNCTION retry_delay(p_queue queues, p_outcome text, p_failures integer, p_requested bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_longest CONSTANT bigint := 7776000000;  -- 90 days, the limit of retry_delay_ms
    v_first   CONSTANT bigint := CASE WHEN p_queue.retry_delay_ms = 0 AND p_queue.retry_backoff > 1 THEN 1000 ELSE p_queue.retry_delay_ms END;
    v_growth  double precision;
BEGIN
    IF p_requested IS NOT NULL OR p_outcome <> 'failed' OR v_first = 0 THEN
        RETURN NULLIF(p_requested, 0);
    END IF;
    -- The limit prevents an overflow. It is past c_longest even for a first delay of 1 ms.
    v_growth := exp(LEAST((p_failures - 1) * ln(GREATEST(p_queue.retry_backoff, 1)), 30));
    RETURN LEAST(v_first * v_growth, NULLIF(p_queue.retry_delay_max_ms, 0), c_longest) * (1 - random() * p_queue.retry_jitter / 100);
END
$$;
