-- group_protocol returns the protocol by which a group consumes a queue. Only consuming changes it:
--   http   it has popped, or is a share group: the broker decides what it gets
--   kafka  Kafka consumers decide what they read. Such a group needs no subscription
--   none   it is unknown, or only a seek has created it. It counts as an HTTP group until a consumer arrives
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: subscriptions_pkey and those of group_has_cursor.
CREATE FUNCTION group_protocol(p_queue bigint, p_group text) RETURNS text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_default_group CONSTANT text := chr(1);
BEGIN
    RETURN COALESCE((SELECT b.protocol FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group),
                    CASE WHEN p_group <> c_default_group AND group_has_cursor(p_queue, p_group, true) THEN 'kafka' ELSE 'none' END);
END
$$;
