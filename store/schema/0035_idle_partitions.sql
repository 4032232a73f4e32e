-- Deletion of idle partitions, which needs feature level 5.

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

-- One row for each queue that has deleted a partition. It changes under the queue's row lock. The
-- counts are part of the key, so a descending scan finds the live row first, however many dead ones
-- an old snapshot keeps.
CREATE TABLE partition_floors (
    queue_id    bigint NOT NULL,
    freed       bigint NOT NULL,  -- partition numbers so far
    reused      bigint NOT NULL,  -- of those, in the order in which they were freed
    next_offset bigint NOT NULL,  -- above every offset of a deleted partition; new partitions start here
    PRIMARY KEY (queue_id, freed, reused)
);

-- The partition numbers of such a queue that were freed, or whose partition did not start at offset 0.
-- Numbers are used again, so they stay below the most partitions that the queue has had at one time.
CREATE TABLE partition_numbers (
    queue_id     bigint NOT NULL,
    number       integer NOT NULL,
    freed_as     bigint,                     -- the value of freed when it was last freed; it is free while that exceeds reused
    first_offset bigint NOT NULL DEFAULT 0,  -- of its partition; 0 while it is free
    -- What its deleted partitions had received, so that a queue's totals do not fall.
    messages     bigint NOT NULL DEFAULT 0,
    bytes        bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (queue_id, number)
) WITH (fillfactor = 70);
CREATE INDEX partition_numbers_freed ON partition_numbers (queue_id, freed_as);

ALTER TABLE queues
    ADD COLUMN delete_idle_partitions_seconds integer NOT NULL DEFAULT 0,
    ADD CONSTRAINT queues_topic_keeps_partitions CHECK (delete_idle_partitions_seconds = 0 OR NOT fixed);

CREATE FUNCTION delete_large_queue_state() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM block_checkpoints x WHERE x.queue_id = OLD.id;
    DELETE FROM block_tasks x WHERE x.queue_id = OLD.id;
    DELETE FROM block_counts x WHERE x.queue_id = OLD.id;
    DELETE FROM partition_floors x WHERE x.queue_id = OLD.id;
    DELETE FROM partition_numbers x WHERE x.queue_id = OLD.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_large_queue_state AFTER DELETE ON queues FOR EACH ROW EXECUTE FUNCTION delete_large_queue_state();

-- From feature level 5, queues.partitions stops counting once an HTTP queue has 1,000 partitions.
CREATE OR REPLACE VIEW queue_info AS
SELECT * FROM (SELECT name AS queue,
                      GREATEST((SELECT p.number + 1 FROM log_partitions p WHERE p.queue_id = x.id ORDER BY p.number DESC LIMIT 1),
                               (SELECT n.number + 1 FROM partition_numbers n WHERE n.queue_id = x.id ORDER BY n.number DESC LIMIT 1), 0)
                      - COALESCE((SELECT (f.freed - f.reused)::integer FROM partition_floors f WHERE f.queue_id = x.id
                                   ORDER BY f.freed DESC, f.reused DESC LIMIT 1), 0) AS partitions,
                      fixed AS fixed_partitions, dedup_window_seconds, max_message_bytes,
                      retention_ms, retention_bytes, cleanup_compact AS compacted, created_at
                 FROM queues x WHERE deleted_at IS NULL) q;
