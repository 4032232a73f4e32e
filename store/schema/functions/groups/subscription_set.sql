-- subscription_set makes a group start with the messages stored after p_at, in the partitions where it has no
-- offset. That applies to each queue in which it has an offset or a subscription, and it returns their names. The
-- group keeps its offsets and its protocol, and so its start in the other partitions.
--
-- Locks: the group's advisory lock; subscriptions in ascending queue, which keeps pops from placing the group meanwhile;
-- share_partitions and cursors by partition (shared); then rows of group_skips.
-- Indexes: subscriptions_group, share_partitions_queue, cursors_group and the primary keys.
CREATE FUNCTION subscription_set(p_group text, p_at timestamptz) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queues bigint[];
    v_begun  bigint[];
BEGIN
    PERFORM group_lock(p_group, true);
    v_queues := ARRAY(
        SELECT q.id FROM (SELECT s.queue_id FROM subscriptions s WHERE s.group_name = p_group
                           UNION
                          SELECT p.queue_id FROM cursors c JOIN log_partitions p ON p.id = c.partition_id WHERE c.group_name = p_group) i
          JOIN queues q ON q.id = i.queue_id AND q.deleted_at IS NULL);
    INSERT INTO subscriptions (queue_id, group_name, created_at, protocol)
    SELECT u.id, p_group, '-infinity', group_protocol(u.id, p_group) FROM unnest(v_queues) u(id) ORDER BY u.id
        ON CONFLICT DO NOTHING;
    PERFORM FROM subscriptions s WHERE s.group_name = p_group AND s.queue_id = ANY (v_queues) ORDER BY s.queue_id FOR UPDATE;
    v_begun := ARRAY(SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = ANY (v_queues) AND x.group_name = p_group
                      ORDER BY x.partition_id FOR KEY SHARE);
    v_begun := v_begun || ARRAY(SELECT c.partition_id FROM cursors c WHERE c.group_name = p_group ORDER BY c.partition_id FOR KEY SHARE);
    INSERT INTO group_skips AS k (group_name, partition_id, start_offset)
    SELECT p_group, u.id, s.start_offset FROM unnest(v_begun) u(id)
     CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
     CROSS JOIN LATERAL group_start(p.queue_id, u.id, p_group) s
     WHERE p.queue_id = ANY (v_queues) ORDER BY u.id
        ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = EXCLUDED.start_offset WHERE k.start_offset IS NULL;
    UPDATE subscriptions s SET created_at = p_at WHERE s.group_name = p_group AND s.queue_id = ANY (v_queues);
    RETURN QUERY SELECT q.name FROM queues q WHERE q.id = ANY (v_queues) ORDER BY q.name;
END
$$;
