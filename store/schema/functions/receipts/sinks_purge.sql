-- sinks_purge deletes some expired reports and stale targets of any topic. Each call that adds such a row runs it, so they
-- do not pile up. A target whose group still reads the topic is checked again after an hour.
--
-- Locks: those rows, skipping locked ones. Indexes: sink_reports_time, sink_targets_seen, queues_name and those of sink_target_stale.
CREATE FUNCTION sinks_purge() RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_rows_max CONSTANT integer := 100;
    v_now      CONSTANT timestamptz := clock_timestamp();
    v_queue    bigint;
    r          record;
BEGIN
    DELETE FROM sink_reports s WHERE s.ctid = ANY (ARRAY(
        SELECT x.ctid FROM sink_reports x WHERE x.reported_at < v_now - interval '1 minute'
         ORDER BY x.reported_at LIMIT c_rows_max FOR UPDATE SKIP LOCKED));
    FOR r IN SELECT t.ctid AS id, t AS target FROM sink_targets t WHERE t.seen_at < v_now - interval '1 hour'
              ORDER BY t.seen_at LIMIT c_rows_max FOR UPDATE SKIP LOCKED
    LOOP
        v_queue := (SELECT q.id FROM queues q WHERE q.name = (r.target).topic AND q.deleted_at IS NULL);
        IF sink_target_stale(r.target, v_queue) THEN
            DELETE FROM sink_targets t WHERE t.ctid = r.id;
        ELSE
            UPDATE sink_targets t SET seen_at = v_now, queue_id = v_queue WHERE t.ctid = r.id;
        END IF;
    END LOOP;
END
$$;
