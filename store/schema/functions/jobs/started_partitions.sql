-- started_partitions returns a queue's partitions in which started_jobs may have rows for a group, in ascending id from p_from.
-- For a small queue it returns all partitions. In a large queue it reads the group's state instead,
-- so partitions that only hold a backlog cost nothing.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot.
-- Indexes: cursors_group, log_partitions_queue_id_number_key, share_retries_due, share_retries_held and the primary keys.
CREATE FUNCTION started_partitions(p_queue bigint, p_group text, p_from bigint) RETURNS SETOF bigint
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_small CONSTANT integer := 256;
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_kind  CONSTANT text := (SELECT b.kind FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group);
BEGIN
    IF (SELECT c.partitions <= c_small FROM partition_count(p_queue) c) THEN
        RETURN QUERY
        SELECT p.id FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = p_queue ORDER BY x.number) p WHERE p.id >= p_from ORDER BY p.id;
        RETURN;
    END IF;
    RETURN QUERY
    SELECT u.partition_id
      FROM ((SELECT c.partition_id FROM cursors c
              WHERE v_kind = 'ordered' AND c.group_name = p_group AND c.partition_id >= p_from
                AND (c.lease_until > v_now OR c.not_before > v_now OR c.failing > 0 OR c.next_offset <= ANY (c.delivered_to) OR c.replay_from IS NOT NULL)
              ORDER BY c.group_name, c.partition_id)
             UNION
            (SELECT r.partition_id FROM share_ranges r WHERE v_kind <> 'ordered' AND r.partition_id >= p_from AND r.group_name = p_group)
             UNION
            -- A record that waits for its key is behind one of the others, so these two skip it.
            (SELECT r.partition_id FROM share_retries r
              WHERE v_kind <> 'ordered' AND r.partition_id >= p_from AND r.group_name BETWEEN p_group AND p_group AND r.due_at > '-infinity'
              ORDER BY r.partition_id, r.group_name, r.due_at)
             UNION
            (SELECT h.partition_id FROM (SELECT r.partition_id, r.group_name FROM share_retries r WHERE r.held OFFSET 0) h
              WHERE v_kind <> 'ordered' AND h.partition_id >= p_from AND h.group_name = p_group)) u
     WHERE (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.partition_id) = p_queue
     ORDER BY u.partition_id;
END
$$;
