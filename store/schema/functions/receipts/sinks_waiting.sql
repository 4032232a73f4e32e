-- sinks_waiting returns the longest wait of each group in a topic, or in all topics if p_topic is empty, and the group's number
-- of waits. It returns the 100 groups that have waited longest.
--
-- Locks: none. Indexes: those of sink_waits.
CREATE FUNCTION sinks_waiting(p_topic text) RETURNS TABLE (topic text, group_name text, waits bigint, longest jsonb)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    SELECT g.topic, g.group_name, g.waits, g.wait
      FROM (SELECT DISTINCT ON (w.topic, w.group_name) w.*, count(*) OVER (PARTITION BY w.topic, w.group_name) AS waits
              FROM sink_waits(p_topic) w ORDER BY w.topic, w.group_name, w.waited_ms DESC) g
     ORDER BY g.waited_ms DESC, g.topic, g.group_name LIMIT 100;
END
$$;
