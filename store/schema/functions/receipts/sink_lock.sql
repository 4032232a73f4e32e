-- sink_lock orders the calls that write a topic's rows of sink_targets and sink_reports. It returns the topic's id, or null if
-- the topic does not exist.
--
-- Locks: the advisory lock of the topic's sinks. Index: queues_name.
CREATE FUNCTION sink_lock(p_topic text) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended('sinks ' || p_topic, hashtext(current_schema())::bigint + 1));
    RETURN (SELECT q.id FROM queues q WHERE q.name = p_topic AND q.deleted_at IS NULL);
END
$$;
