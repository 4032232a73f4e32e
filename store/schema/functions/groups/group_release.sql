-- group_release ends a group's leases and record locks in queue p_queue, or in all queues if
-- that is null, as a step of deleting the group by force. The rows stay locked, so no consumer
-- can lease them again before the deletion.
--
-- Locks: subscriptions by queue; share_partitions and then cursors, each by partition. The caller
-- holds the group's lock. Indexes: subscriptions_group, share_partitions_queue, cursors_group.
CREATE FUNCTION group_release(p_group text, p_queue bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queues bigint[];
    v_parts  bigint[];
BEGIN
    v_queues := ARRAY(SELECT b.queue_id FROM subscriptions b WHERE b.group_name = p_group AND (p_queue IS NULL OR b.queue_id = p_queue)
                       ORDER BY b.queue_id FOR UPDATE);
    v_parts := ARRAY(SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = ANY (v_queues) AND x.group_name = p_group
                      ORDER BY x.partition_id FOR UPDATE);
    UPDATE share_ranges r SET state = 'available', due_at = '-infinity'
     WHERE r.partition_id = ANY (v_parts) AND r.group_name = p_group AND r.state = 'acquired' AND r.due_at > clock_timestamp();
    v_parts := ARRAY(SELECT c.partition_id FROM cursors c
                      WHERE c.group_name = p_group
                        AND (p_queue IS NULL OR p_queue = (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id))
                      ORDER BY c.partition_id FOR UPDATE);
    UPDATE cursors c SET lease_until = clock_timestamp()
     WHERE c.group_name = p_group AND c.partition_id = ANY (v_parts) AND c.lease_until > clock_timestamp();
END
$$;
