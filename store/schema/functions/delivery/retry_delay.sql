-- retry_delay returns how many milliseconds a message waits after its p_failures-th failure.
-- Jitter only shortens a delay, so the cap holds, and messages at the cap still spread out.
--
-- Locks: none.
CREATE FUNCTION retry_delay(p_queue queues, p_failures integer) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_longest CONSTANT bigint := 7776000000;  -- 90 days, the limit of retry_delay_ms
    v_first   CONSTANT bigint := CASE WHEN p_queue.retry_delay_ms = 0 AND p_queue.retry_backoff > 1 THEN 1000 ELSE p_queue.retry_delay_ms END;
    -- The limit prevents an overflow. It is past c_longest even for a first delay of 1 ms.
    v_growth  CONSTANT double precision := exp(LEAST((p_failures - 1) * ln(GREATEST(p_queue.retry_backoff, 1)), 30));
BEGIN
    RETURN LEAST(v_first * v_growth, NULLIF(p_queue.retry_delay_max_ms, 0), c_longest) * (1 - random() * p_queue.retry_jitter / 100);
END
$$;
