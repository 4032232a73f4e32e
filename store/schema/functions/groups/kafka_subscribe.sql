-- kafka_subscribe records that a member of a Kafka consumer group begins to read queues, which sets the group's protocol there
-- to kafka. If the group is new to a queue but has cursors there, as after a seek, its last_partition (see kafka_groups) is the
-- highest partition with a cursor. It is idempotent.
--
-- Lag monitors send the same request as members. So a repeated call writes nothing for a topic that has records,
-- and its commit is asynchronous unless it adds or changes a subscription.
--
-- Locks: the group's advisory lock (shared), its subscriptions and then its rows of kafka_subscriptions by queue, and
-- the retention locks (shared). Indexes: log_partitions_queue_id_number_key, log_txns_feed and the primary keys.
CREATE FUNCTION kafka_subscribe(p_group text, p_queues bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue bigint;
    v_added boolean := false;
BEGIN
    PERFORM group_lock(p_group, false);
    FOR v_queue IN SELECT DISTINCT u.id FROM unnest(p_queues) u(id) ORDER BY u.id LOOP
        UPDATE subscriptions b SET protocol = 'kafka' WHERE b.queue_id = v_queue AND b.group_name = p_group AND b.kind = 'ordered' AND b.protocol <> 'kafka';
        v_added := v_added OR FOUND;
    END LOOP;
    FOR v_queue IN SELECT DISTINCT u.id FROM unnest(p_queues) u(id)
                    WHERE (SELECT q.deleted_at IS NULL AND (NOT q.fixed OR q.auto_created AND NOT EXISTS (SELECT FROM log_txns t WHERE t.queue_id = q.id))
                             FROM queues q WHERE q.id = u.id) ORDER BY u.id
    LOOP
        UPDATE kafka_subscriptions k SET joined_at = clock_timestamp() WHERE k.queue_id = v_queue AND k.group_name = p_group;
        CONTINUE WHEN FOUND;
        v_added := true;
        PERFORM pg_advisory_xact_lock_shared(retention_lock_key(v_queue));
        INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition)
        SELECT v_queue, p_group, COALESCE(max(c.partition_id), max(p.id), 0)
          FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = v_queue OFFSET 0) p
          LEFT JOIN LATERAL (SELECT x.partition_id FROM cursors x WHERE x.partition_id = p.id AND x.group_name = p_group LIMIT 1) c ON true;
    END LOOP;
    IF NOT v_added THEN
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
END
$$;
