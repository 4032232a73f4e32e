-- kafka_workers_start records the starts of the Kafka consumer groups among p_groups, which are about to become a queue's workers.
--
-- A commit does not say where its consumer began. Workers begin at the oldest message (see kafka_offset), but these groups
-- may have begun at the end. So a group starts at its present offset. Where it has none, a consumer may be waiting at the end of
-- the log: the group gets a cursor at the oldest message, and starts at that end. A start that is already known stays.
-- A group with members counts even without an offset, because SQL cannot tell which queues they read.
--
-- Locks: cursors by partition and group, then their rows of group_skips. Indexes: log_partitions_queue_id_number_key,
-- those of group_protocol and the primary keys.
CREATE FUNCTION kafka_workers_start(p_queue bigint, p_groups text[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_kafka CONSTANT text[] := ARRAY(
        SELECT g.name FROM unnest(p_groups) g(name)
         WHERE CASE group_protocol(p_queue, g.name)
                   WHEN 'kafka' THEN true
                   WHEN 'none' THEN NOT EXISTS (SELECT FROM share_groups s WHERE s.group_name = g.name)
                                    AND NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = g.name)
                                    AND EXISTS (SELECT FROM group_slots s WHERE group_members(s.slot, convert_to(g.name, 'UTF8')) > 0) END);
    v_start bigint;
    k       record;
BEGIN
    FOR k IN
        SELECT p.id, g.name, p.start_offset, t.log_end FROM unnest(v_kafka) g(name)
         CROSS JOIN LATERAL (SELECT x.id, x.start_offset FROM log_partitions x WHERE x.queue_id = p_queue ORDER BY x.number) p
         CROSS JOIN LATERAL (SELECT x.end_offset + 1 AS log_end FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) t
         WHERE t.log_end > p.start_offset
           AND (p.id > (SELECT x.last_partition FROM kafka_groups(p_queue) x WHERE x.group_name = g.name)) IS NOT TRUE
         ORDER BY p.id, g.name COLLATE "C"
    LOOP
        INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
        VALUES (k.id, k.name, k.start_offset, false, clock_timestamp()) ON CONFLICT DO NOTHING;
        v_start := k.log_end;
        IF NOT FOUND THEN
            SELECT c.next_offset INTO v_start FROM cursors c WHERE c.partition_id = k.id AND c.group_name = k.name FOR SHARE;
            CONTINUE WHEN NOT FOUND;
        END IF;
        INSERT INTO group_skips AS s (group_name, partition_id, start_offset) VALUES (k.name, k.id, v_start)
            ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = EXCLUDED.start_offset WHERE s.start_offset IS NULL;
    END LOOP;
END
$$;
