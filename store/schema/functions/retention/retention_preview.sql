-- retention_preview counts what retention would delete now if a queue had the columns in p_options. It covers the partitions numbered from
-- p_from to below p_below, and takes the steps of retention_due. It ignores what only postpones a deletion, such as an open transaction.
--   unfinished  the messages from the first one that a group has yet to finish, also if only the present options name it.
--               Without any group, these are all
--   more        the queue has further partitions
--
-- Locks: none. Indexes: log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION retention_preview(p_queue bigint, p_options jsonb, p_from integer, p_below integer)
RETURNS TABLE (messages bigint, unfinished bigint, bytes bigint, more boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_all_segments CONSTANT integer := 2147483647;
    c_century_ms   CONSTANT bigint := 3155760000000;
    q        queues;
    v_named  text[];  -- by the present options
    v_before timestamptz;
BEGIN
    SELECT x.* INTO q FROM queues x WHERE x.id = p_queue;
    v_named := queue_workers(q) || q.retention_groups;
    q := topic_defaults_apply(jsonb_populate_record(q, p_options), NULL);
    v_before := CASE WHEN q.retention_ms >= 0 THEN clock_timestamp() - make_interval(secs => LEAST(q.retention_ms, c_century_ms) / 1000.0) END;
    RETURN QUERY
    SELECT COALESCE(sum(LEAST(s.records, s.end_offset + 1 - GREATEST(s.base_offset, p.start_offset))), 0)::bigint,
           COALESCE(sum(LEAST(s.records, GREATEST(s.end_offset + 1 - GREATEST(s.base_offset, p.start_offset, LEAST(g.lowest, was.lowest)), 0))), 0)::bigint,
           COALESCE(sum(s.size), 0)::bigint,
           deletes_messages(q) AND EXISTS (SELECT FROM log_partitions x WHERE x.queue_id = p_queue AND x.number >= p_below)
      FROM (SELECT x.id, x.start_offset FROM log_partitions x
             WHERE deletes_messages(q) AND x.queue_id = p_queue AND x.number >= p_from AND x.number < p_below OFFSET 0) p
     CROSS JOIN LATERAL (SELECT min(c.lowest) AS lowest FROM awaited_groups(p_queue, p.id, queue_workers(q) || q.retention_groups) r
                          CROSS JOIN LATERAL group_position(p.id, r.group_name, r.since) c) g
     CROSS JOIN LATERAL (SELECT min(c.lowest) AS lowest FROM awaited_groups(p_queue, p.id, v_named) r
                          CROSS JOIN LATERAL group_position(p.id, r.group_name, r.since) c) was
     CROSS JOIN LATERAL (SELECT GREATEST(CASE WHEN v_before IS NOT NULL THEN expired_to(p.id, p.start_offset, v_before, c_all_segments) END,
                                         CASE WHEN q.retention_bytes >= 0 THEN retained_from(p.id, q.retention_bytes) END,
                                         CASE WHEN deletes_completed(q) THEN g.lowest END) AS log_start OFFSET 0) d
     CROSS JOIN LATERAL (SELECT x.base_offset, x.end_offset, x.records, x.size FROM log_segments x
                          WHERE x.partition_id = p.id AND x.end_offset >= p.start_offset AND x.end_offset < d.log_start OFFSET 0) s;
END
$$;
