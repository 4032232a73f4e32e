-- kafka_subscribe records that a member of a Kafka consumer group begins to read queues, which sets the group's protocol there
-- to kafka. If the group is new to a queue but has cursors there, as after a seek, its last_partition (see kafka_groups) is the
-- highest partition with a cursor. It is idempotent.
--
-- Lag monitors send the same request as members. So a repeated call writes nothing for a topic that has records and
-- deletes no completed messages. The commit is asynchronous unless it changes a protocol, or adds a subscription to any other queue.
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
    r       record;
BEGIN
    PERFORM group_lock(p_group, false);
    FOR v_queue IN SELECT DISTINCT u.id FROM unnest(p_queues) u(id) ORDER BY u.id LOOP
        UPDATE subscriptions b SET protocol = 'kafka' WHERE b.queue_id = v_queue AND b.group_name = p_group AND b.kind = 'ordered' AND b.protocol <> 'kafka';
        v_added := v_added OR FOUND;
    END LOOP;
    FOR r IN SELECT q.id, q.counts FROM (SELECT DISTINCT unnest(p_queues) AS id) u
              CROSS JOIN LATERAL (SELECT x.id, x.deleted_at,
                                         NOT x.fixed OR deletes_completed(x) OR x.auto_created AND NOT EXISTS (SELECT FROM log_txns t WHERE t.queue_id = x.id) AS counts
                                    FROM queues x WHERE x.id = u.id LIMIT 1) q
              WHERE q.deleted_at IS NULL ORDER BY q.id
    LOOP
        IF r.counts THEN
            UPDATE kafka_subscriptions k SET joined_at = clock_timestamp() WHERE k.queue_id = r.id AND k.group_name = p_group;
        ELSE
            PERFORM FROM kafka_subscriptions k WHERE k.queue_id = r.id AND k.group_name = p_group;
        END IF;
        CONTINUE WHEN FOUND;
        v_added := v_added OR r.counts;
        PERFORM pg_advisory_xact_lock_shared(retention_lock_key(r.id));
        INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition)
        SELECT r.id, p_group, COALESCE(max(c.partition_id), max(p.id), 0)
          FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = r.id OFFSET 0) p
          LEFT JOIN LATERAL (SELECT x.partition_id FROM cursors x WHERE x.partition_id = p.id AND x.group_name = p_group LIMIT 1) c ON true;
    END LOOP;
    IF NOT v_added THEN
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
END
$$;
