-- subscription_set makes a group start with the messages stored after p_at, in the partitions where it has no
-- offset. That applies to each queue in which it has an offset or a subscription, and it returns their names. The
-- group keeps its offsets and its protocol, and so its start in the other partitions.
--
-- Locks: the group's advisory lock (shared), rows of group_skips, then subscriptions in ascending queue.
-- Indexes: subscriptions_group, share_partitions_queue,
-- cursors_group, log_partitions_pkey, queues_pkey, subscriptions_pkey.
CREATE FUNCTION subscription_set(p_group text, p_at timestamptz) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_begun bigint[];
BEGIN
    PERFORM group_lock(p_group, false);
    v_begun := ARRAY(SELECT c.partition_id FROM cursors c WHERE c.group_name = p_group)
            || ARRAY(SELECT x.partition_id FROM share_partitions x
                      WHERE x.queue_id = ANY (ARRAY(SELECT s.queue_id FROM subscriptions s WHERE s.group_name = p_group)) AND x.group_name = p_group);
    INSERT INTO group_skips AS k (group_name, partition_id, start_offset)
    SELECT p_group, u.id, s.start_offset FROM unnest(v_begun) u(id)
     CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
     CROSS JOIN LATERAL group_start(p.queue_id, u.id, p_group) s
     WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id) ORDER BY u.id
        ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = EXCLUDED.start_offset WHERE k.start_offset IS NULL;
    RETURN QUERY
    WITH its AS (
        SELECT s.queue_id FROM subscriptions s WHERE s.group_name = p_group
        UNION
        SELECT p.queue_id FROM cursors c JOIN log_partitions p ON p.id = c.partition_id WHERE c.group_name = p_group
    ), moved AS (
        INSERT INTO subscriptions AS s (queue_id, group_name, created_at, protocol)
        SELECT i.queue_id, p_group, p_at, group_protocol(i.queue_id, p_group) FROM its i JOIN queues q ON q.id = i.queue_id AND q.deleted_at IS NULL
         ORDER BY i.queue_id
        ON CONFLICT (queue_id, group_name) DO UPDATE SET created_at = EXCLUDED.created_at
        RETURNING s.queue_id
    )
    SELECT q.name FROM moved m JOIN queues q ON q.id = m.queue_id ORDER BY q.name;
END
$$;
