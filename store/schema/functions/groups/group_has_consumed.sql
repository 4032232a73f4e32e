-- group_has_consumed reports whether a group has received, canceled or committed a message of a queue. Until then, a seek sets
-- the group's start. Afterwards, a seek drops the jobs that it passes.
--
-- Pops record nothing for this. A group has not consumed if each of its cursors or record locks was placed as a start, and has
-- not changed since. Each page of a seek calls the function, so it reads only p_partitions and the queue's first 1,000 partitions.
-- If it misses the group's progress for that reason, or in a deleted partition, jobs are kept and none is lost.
--
-- Locks: none. Indexes: log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION group_has_consumed(p_queue bigint, p_group text, p_partitions bigint[]) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN EXISTS (
        SELECT FROM (SELECT unnest(p_partitions) UNION ALL (SELECT x.id FROM log_partitions x WHERE x.queue_id = p_queue ORDER BY x.number LIMIT 1000)) p(id)
         CROSS JOIN LATERAL (SELECT c.next_offset, c.delivered_to <> '{}' OR c.acked <> '{}' AS begun FROM cursors c
                              WHERE c.partition_id = p.id AND c.group_name = p_group
                              UNION ALL
                             (SELECT x.next_offset, x.skipped IS NOT NULL FROM share_progress x
                               WHERE x.partition_id = p.id AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1)
                              LIMIT 1) s
         WHERE s.begun OR s.next_offset IS DISTINCT FROM (SELECT k.start_offset FROM group_skips k
                                                           WHERE k.group_name = p_group AND k.partition_id = p.id AND k.placed));
END
$$;
