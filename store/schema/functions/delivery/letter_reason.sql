-- letter_reason returns the error text of a dead letter. p_reported is the text of the ack that caused
-- it, or null if the message has reached the delivery limit. p_last_error is that of an earlier failure.
-- p_limit is null where the limit of that time is not known.
--
-- Locks: none.
CREATE FUNCTION letter_reason(p_reported text, p_deliveries bigint, p_limit integer, p_last_error text) RETURNS text
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_reported IS NULL
                THEN concat('not completed after ', p_deliveries, ' deliveries', ' (maxDeliveries is ' || p_limit || ')', '; last error: ' || p_last_error)
                ELSE COALESCE(NULLIF(p_reported, ''), p_last_error, '') END
$$;
