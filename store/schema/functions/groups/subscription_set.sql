-- subscription_set makes a group start with the messages stored after p_at, in the partitions where it has no
-- offset. That applies to each queue in which it has an offset or a subscription, and it returns their names. The
-- group keeps its offsets and its protocol, and so its start in the other partitions. For a large group, first call
-- starts_record page by page, so that little is left for this commit.
--
-- Locks: the group's advisory lock; subscriptions in ascending queue, which keeps pops from placing the group meanwhile;
-- then those of starts_record. Indexes: those of starts_record.
CREATE FUNCTION subscription_set(p_group text, p_at timestamptz) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queues bigint[];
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
    PERFORM starts_record(p_group, 0, NULL);
    UPDATE subscriptions s SET created_at = p_at WHERE s.group_name = p_group AND s.queue_id = ANY (v_queues);
    RETURN QUERY SELECT q.name FROM queues q WHERE q.id = ANY (v_queues) ORDER BY q.name;
END
$$;
