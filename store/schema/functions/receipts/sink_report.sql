-- sink_report replaces the report of a sink's process. An empty p_waits only deletes it. Beyond p_reports_max reports of a group
-- in a topic, the oldest are deleted.
--
-- A sink that waits may have no group state for days, as when its topic is missing. Its reports keep its targets from going stale.
--
-- Locks: sink_lock; the topic's rows of sink_reports and sink_targets; those of sinks_purge. Indexes: the primary keys.
CREATE FUNCTION sink_report(p_topic text, p_group text, p_instance uuid, p_waits jsonb, p_reports_max integer) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue CONSTANT bigint := sink_lock(p_topic);
BEGIN
    DELETE FROM sink_reports s WHERE s.topic = p_topic AND s.instance = p_instance;
    IF jsonb_array_length(p_waits) = 0 THEN
        RETURN;
    END IF;
    DELETE FROM sink_reports s WHERE s.ctid = ANY (ARRAY(
        SELECT x.ctid FROM sink_reports x WHERE x.topic = p_topic AND x.group_name = p_group ORDER BY x.reported_at DESC OFFSET p_reports_max - 1));
    INSERT INTO sink_reports (topic, instance, group_name, waits, reported_at) VALUES (p_topic, p_instance, p_group, p_waits, clock_timestamp());
    UPDATE sink_targets t SET seen_at = clock_timestamp(), queue_id = v_queue WHERE t.topic = p_topic AND t.group_name = p_group;
    PERFORM sinks_purge();
END
$$;
