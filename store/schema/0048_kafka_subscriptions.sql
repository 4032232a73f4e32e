-- The Kafka consumer groups that read a queue with named partitions.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE cursors IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Read it through kafka_groups_1. An auto-created topic has rows too, because it may become a queue.
-- Concurrent first commits can each add a row: with a unique group, they would wait for each other
-- while they hold cursors.
CREATE TABLE kafka_subscriptions (
    queue_id       bigint NOT NULL,
    group_name     text COLLATE "C" NOT NULL,
    id             uuid NOT NULL DEFAULT gen_random_uuid(),
    -- The queue's highest partition id when the group began to read, or 0. A queue's partitions are
    -- created under its row lock, so later ones have higher ids.
    last_partition bigint NOT NULL,
    joined_at      timestamptz NOT NULL DEFAULT clock_timestamp(),  -- when a member last began to read
    PRIMARY KEY (queue_id, group_name, id)
) WITH (fillfactor = 70);
CREATE INDEX kafka_subscriptions_group ON kafka_subscriptions (group_name, queue_id);

-- A commit subscribes a group that has no members, such as one that assigns its own partitions. The
-- row lock keeps kafka_unsubscribe_1 from deleting the subscription before it can see the cursor.
CREATE FUNCTION subscribe_kafka_group() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue bigint;
BEGIN
    SELECT q.id INTO v_queue FROM queues q
     WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = NEW.partition_id) AND (NOT q.fixed OR q.auto_created);
    IF FOUND THEN
        PERFORM FROM kafka_subscriptions k WHERE k.queue_id = v_queue AND k.group_name = NEW.group_name FOR KEY SHARE;
        IF NOT FOUND THEN
            INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition)
            SELECT v_queue, NEW.group_name, max(p.id) FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = v_queue OFFSET 0) p;
        END IF;
    END IF;
    RETURN NULL;
END
$$;

-- hold_retention_for_first_commit takes the retention lock for the same rows.
CREATE TRIGGER subscribe_kafka_group AFTER INSERT ON cursors
    FOR EACH ROW WHEN (NEW.kafka) EXECUTE FUNCTION subscribe_kafka_group();
