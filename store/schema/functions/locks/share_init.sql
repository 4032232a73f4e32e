-- share_init creates a Kafka share group. If it is new to p_queue, which may be null, it is
-- subscribed there and starts at the given offsets; other partitions start at 0. The result is
-- false, and nothing is stored, if another kind of group has the name. It is idempotent.
--
-- In a queue with workerGroups, a maxDeliveries of its own or another order than by partition, a group without the config
-- share.auto.offset.reset starts at the oldest job instead.
--
-- Locks: that of order_lock (shared), the group's advisory lock, then the new rows. Indexes: cursors_group,
-- subscriptions_group, transaction_offsets_group and the primary keys.
CREATE FUNCTION share_init(p_group text, p_queue bigint, p_partitions bigint[], p_offsets bigint[]) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_skips group_skips[];
BEGIN
    PERFORM order_lock(ARRAY(SELECT q.name FROM queues q WHERE q.id = p_queue), false);
    PERFORM group_lock(p_group, true);
    IF NOT EXISTS (SELECT FROM share_groups g WHERE g.group_name = p_group) THEN
        IF EXISTS (SELECT FROM (SELECT b.queue_id FROM subscriptions b WHERE b.group_name = p_group
                                UNION ALL SELECT unnest(offset_queues(p_group))) u
                    WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = u.queue_id)) THEN
            RETURN false;
        END IF;
        INSERT INTO share_groups VALUES (p_group);
    END IF;
    INSERT INTO subscriptions (queue_id, group_name, created_at, kind)
    SELECT q.id, p_group, '-infinity', 'share' FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE
    ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
        RETURN true;
    END IF;
    IF (SELECT q.worker_groups <> '{}' OR q.unordered OR q.max_deliveries > 0 AND NOT q.default_deliveries FROM queues q WHERE q.id = p_queue)
       AND NOT EXISTS (SELECT FROM group_configs c WHERE c.group_name = p_group AND c.configs ? 'share.auto.offset.reset') THEN
        p_offsets := ARRAY(SELECT COALESCE((SELECT p.start_offset FROM log_partitions p WHERE p.id = u.id), 0)
                             FROM unnest(p_partitions) WITH ORDINALITY u(id, i) ORDER BY u.i);
    END IF;
    v_skips := skips_of_seek(p_group, p_partitions, p_offsets);
    PERFORM share_create(p_queue, u.id, p_group, u.target) FROM unnest(p_partitions, p_offsets) u(id, target);
    PERFORM skips_add(v_skips, p_partitions);
    RETURN true;
END
$$;
