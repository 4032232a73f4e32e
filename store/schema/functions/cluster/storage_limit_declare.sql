-- storage_limit_declare returns the cluster's storage limit, or 0, and whether it is the caller's. That is the
-- lowest limit of the running brokers. p_max_bytes is the caller's own or the default, or 0 for none. base_bytes is that column of storage_limit.
--
-- A broker with the same limit takes over from one that was silent for p_dead_ms. A higher limit, or none, needs six
-- times that, so that a slow heartbeat does not lift the limit.
--
-- Locks: the row of storage_limit, only to change it. Indexes: storage_limit_pkey, brokers_pkey.
CREATE FUNCTION storage_limit_declare(
    p_instance uuid, p_max_bytes bigint, p_dead_ms bigint, OUT max_bytes bigint, OUT mine boolean, OUT base_bytes jsonb
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_broker uuid;
BEGIN
    SELECT s.max_bytes, s.broker INTO max_bytes, v_broker FROM storage_limit s WHERE s.one;
    IF v_broker IS NULL THEN
        IF p_max_bytes > 0 THEN
            INSERT INTO storage_limit (max_bytes, broker) VALUES (p_max_bytes, p_instance) ON CONFLICT DO NOTHING;
        END IF;
    ELSIF p_max_bytes BETWEEN 1 AND max_bytes - 1 OR v_broker = p_instance AND p_max_bytes = 0 OR v_broker <> p_instance AND NOT EXISTS (
        SELECT FROM current_brokers b
         WHERE b.instance = v_broker
           AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < p_dead_ms * CASE WHEN p_max_bytes = max_bytes THEN 1 ELSE 6 END
    ) THEN
        UPDATE storage_limit s SET max_bytes = p_max_bytes, broker = p_instance WHERE s.one AND s.broker = v_broker AND p_max_bytes > 0;
        DELETE FROM storage_limit s WHERE s.one AND s.broker = v_broker AND p_max_bytes = 0;
    END IF;
    SELECT s.max_bytes, s.broker = p_instance, s.base_bytes INTO max_bytes, mine, base_bytes FROM storage_limit s WHERE s.one;
    max_bytes := COALESCE(LEAST(max_bytes, NULLIF(p_max_bytes, 0)), 0);
    mine := mine IS TRUE;
END
$$;
