-- sink_waits returns the waits of the last minute's reports for a topic, or for all topics if p_topic is empty. Each wait is
-- a store.SinkWait, whose time includes the age of its report.
--
-- Locks: none. Indexes: sink_reports_pkey, sink_reports_time.
CREATE FUNCTION sink_waits(p_topic text) RETURNS TABLE (topic text, group_name text, waited_ms bigint, wait jsonb)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    SELECT s.topic::text, s.group_name::text, t.ms, w.value || jsonb_build_object('waitedMs', t.ms)
      FROM (SELECT x.* FROM sink_reports x WHERE p_topic = ''
             UNION ALL
            SELECT x.* FROM sink_reports x WHERE x.topic = p_topic) s
     CROSS JOIN LATERAL jsonb_array_elements(s.waits) w
     CROSS JOIN LATERAL (SELECT (w.value -> 'waitedMs')::bigint + GREATEST(0, 1000 * extract(epoch FROM v_now - s.reported_at))::bigint AS ms) t
     WHERE s.reported_at >= v_now - interval '1 minute';
END
$$;
