-- Subscribes the Kafka consumer groups that committed before 0048_kafka_subscriptions.sql.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE queues IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- When a group began is unknown, so the partitions after its newest one count as later. Kafka clients
-- cannot use a queue with more than 10,000 partitions by default, which limits the search. Nor can
-- they use one that deletes idle partitions.
INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition)
SELECT q.id, c.group_name, max(p.id)
  FROM queues q
 CROSS JOIN LATERAL (SELECT x.id FROM log_partitions x WHERE x.queue_id = q.id AND x.number < 10000 OFFSET 0) p
 CROSS JOIN LATERAL (SELECT x.group_name FROM cursors x WHERE x.partition_id = p.id AND x.kafka OFFSET 0) c
 WHERE q.deleted_at IS NULL AND q.delete_idle_partitions_seconds = 0 AND (NOT q.fixed OR q.auto_created)
 GROUP BY q.id, c.group_name;

CREATE FUNCTION delete_kafka_subscriptions() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM kafka_subscriptions k WHERE k.queue_id = OLD.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_kafka_subscriptions AFTER DELETE ON queues FOR EACH ROW EXECUTE FUNCTION delete_kafka_subscriptions();
