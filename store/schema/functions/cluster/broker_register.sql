-- broker_register gives a broker its id, stores its addresses and returns its row. If another live broker has the id
-- p_wanted, it sets taken and returns that broker's row. With p_wanted -1, the id is that of the caller's own row, or
-- else the lowest free one from 1.
--
-- A row is the caller's own if its instance is p_instance, after a lost response, or p_previous, after a restart. An id
-- is free after p_dead_ms without a heartbeat. cluster.registrations rises before the broker can write anything.
--
-- Locks: the row of cluster, so that two brokers do not find the same id free; then the id's rows of brokers and
-- broker_endpoints.
CREATE FUNCTION broker_register(
    p_wanted    integer,
    p_instance  uuid,
    p_previous  uuid,
    p_host      text,
    p_port      integer,
    p_peer      text,
    p_version   text,
    p_functions text[],
    p_listeners jsonb,
    p_peer_key  text,
    p_http_needs_login boolean,
    p_forwarding text,
    p_dead_ms   bigint,
    OUT taken   boolean,
    OUT broker  brokers
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_id integer := p_wanted;
    v_now timestamptz;
BEGIN
    UPDATE cluster SET registrations = registrations + 1;
    v_now := clock_timestamp();
    IF v_id < 0 THEN
        SELECT b.id INTO v_id FROM brokers b WHERE b.instance IN (p_instance, p_previous) ORDER BY b.id LIMIT 1;
        IF NOT FOUND THEN
            SELECT n INTO v_id FROM generate_series(1, (SELECT count(*)::integer + 1 FROM brokers)) n
             WHERE NOT EXISTS (SELECT 1 FROM current_brokers b
                                WHERE b.id = n AND abs(extract(epoch FROM v_now - b.heartbeat_at)) * 1000 < p_dead_ms)
             ORDER BY n LIMIT 1;
        END IF;
    END IF;
    -- A heartbeat far ahead comes from a clock that was set back since.
    SELECT b.* INTO broker FROM current_brokers b
     WHERE b.id = v_id AND b.instance <> p_instance AND b.instance IS DISTINCT FROM p_previous
       AND abs(extract(epoch FROM v_now - b.heartbeat_at)) * 1000 < p_dead_ms;
    taken := FOUND;
    IF taken THEN
        RETURN;
    END IF;
    INSERT INTO brokers AS b (id, instance, host, port, peer_addr, version, functions, started_at, heartbeat_at)
    VALUES (v_id, p_instance, p_host, p_port, p_peer, p_version, p_functions, v_now, v_now)
    ON CONFLICT (id) DO UPDATE
       SET instance = EXCLUDED.instance, host = EXCLUDED.host, port = EXCLUDED.port, peer_addr = EXCLUDED.peer_addr, version = EXCLUDED.version,
           functions = EXCLUDED.functions, started_at = EXCLUDED.started_at, heartbeat_at = EXCLUDED.heartbeat_at,
           beats = CASE WHEN b.instance = EXCLUDED.instance THEN (SELECT x.beats FROM current_brokers x WHERE x.id = v_id) ELSE 0 END
    RETURNING b.* INTO broker;
    DELETE FROM broker_endpoints e WHERE e.id = v_id;
    INSERT INTO broker_endpoints (id, instance, listeners, peer_key, http_needs_login, forwarding)
    VALUES (v_id, p_instance, COALESCE(p_listeners, '{}'), p_peer_key, p_http_needs_login, p_forwarding);
END
$$;
