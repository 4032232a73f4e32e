-- queue_insert creates a queue with named partitions and the default options, unless the name is taken. It returns whether it did.
-- The table's defaults are those of older releases, so the statement names the present ones.
--
-- Locks: the new row. Concurrent creators of one name wait for each other in the index queues_name.
CREATE FUNCTION queue_insert(p_name text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO queues (name, fixed, intent, retry_limit, retry_delay_ms, retry_backoff, retry_delay_max_ms, default_backoff, max_deliveries, default_deliveries)
    VALUES (p_name, false, 'unstated', 8, 1000, 2, 60000, true, 20, true)
    ON CONFLICT (name) WHERE deleted_at IS NULL DO NOTHING;
    RETURN FOUND;
END
$$;
