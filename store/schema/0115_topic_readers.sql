-- The deletion of completed messages waits for a Kafka consumer group in all partitions, also those of a topic.

-- A commit subscribes a group that has no members, such as one that assigns its own partitions. The
-- row lock keeps kafka_unsubscribe from deleting the subscription before it can see the cursor.
CREATE OR REPLACE FUNCTION subscribe_kafka_group() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue CONSTANT bigint := (SELECT p.queue_id FROM log_partitions p WHERE p.id = NEW.partition_id);
BEGIN
    PERFORM FROM kafka_subscriptions k WHERE k.queue_id = v_queue AND k.group_name = NEW.group_name FOR KEY SHARE;
    IF NOT FOUND AND v_queue IS NOT NULL THEN
        INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition)
        SELECT v_queue, NEW.group_name, max(p.id) FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = v_queue OFFSET 0) p;
    END IF;
    RETURN NULL;
END
$$;

-- Subscribe the groups that have committed in a topic.
DO $$
BEGIN
    INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition)
    SELECT q.id, c.group_name, max(p.id)
      FROM queues q
     CROSS JOIN LATERAL (SELECT x.id FROM log_partitions x WHERE x.queue_id = q.id OFFSET 0) p
     CROSS JOIN LATERAL (SELECT x.group_name FROM cursors x WHERE x.partition_id = p.id AND x.kafka OFFSET 0) c
     WHERE q.deleted_at IS NULL AND q.fixed
     GROUP BY q.id, c.group_name
    HAVING NOT EXISTS (SELECT FROM kafka_subscriptions k WHERE k.queue_id = q.id AND k.group_name = c.group_name);
END
$$;
