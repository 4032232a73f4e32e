-- partitions_delete_idle deletes those of the given partitions of a queue that partition_idle
-- allows under their locks, and returns their ids. It frees their numbers, and raises the offset at
-- which new partitions start.
--
-- An append that has the partition's lock first is seen by the check. A later one finds no partition,
-- stores nothing, and is routed again. The retention lock orders a seek in the same way.
--
-- Locks: the queue's row. It waits for no other lock: the partitions, their share_partitions and
-- cursors, then the retention lock. Indexes: those of partition_idle and the primary keys.
CREATE FUNCTION partitions_delete_idle(p_queue bigint, p_partitions bigint[], p_keep_seconds integer) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_ids   bigint[];
    v_floor bigint;
    f       record;
BEGIN
    PERFORM FROM queues q WHERE q.id = p_queue FOR NO KEY UPDATE;
    v_ids := ARRAY(SELECT p.id FROM unnest(p_partitions) u(id)
                    CROSS JOIN LATERAL (SELECT x.id, x.queue_id FROM log_partitions x WHERE x.id = u.id FOR UPDATE SKIP LOCKED) p
                    WHERE p.queue_id = p_queue);
    v_ids := ARRAY(
        SELECT u.id FROM unnest(v_ids) u(id)
         WHERE (SELECT count(*) FROM share_partitions x WHERE x.partition_id = u.id)
               = (SELECT count(*) FROM (SELECT FROM share_partitions x WHERE x.partition_id = u.id FOR UPDATE SKIP LOCKED) y)
           AND (SELECT count(*) FROM cursors x WHERE x.partition_id = u.id)
               = (SELECT count(*) FROM (SELECT FROM cursors x WHERE x.partition_id = u.id FOR UPDATE SKIP LOCKED) y));
    IF NOT pg_try_advisory_xact_lock(retention_lock_key(p_queue)) THEN
        RETURN '{}';
    END IF;
    v_ids := ARRAY(SELECT DISTINCT u.id FROM unnest(v_ids) u(id) CROSS JOIN LATERAL partition_idle(u.id, p_keep_seconds) i
                    WHERE i.idle_at <= clock_timestamp());
    IF v_ids = '{}' THEN
        RETURN v_ids;
    END IF;

    SELECT x.ctid, x.freed INTO f FROM partition_floors x WHERE x.queue_id = p_queue ORDER BY x.freed DESC, x.reused DESC LIMIT 1;
    WITH gone AS MATERIALIZED (
        SELECT p.number, p.start_offset, COALESCE(t.total_size, 0) AS bytes FROM unnest(v_ids) u(id)
         CROSS JOIN LATERAL (SELECT x.number, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
          LEFT JOIN LATERAL (SELECT x.total_size FROM log_txns x WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
    ), freed AS (
        INSERT INTO partition_numbers AS n (queue_id, number, freed_as, messages, bytes)
        SELECT p_queue, g.number, COALESCE(f.freed, 0) + row_number() OVER (ORDER BY g.number), g.start_offset, g.bytes FROM gone g
            ON CONFLICT (queue_id, number) DO UPDATE
           SET freed_as = EXCLUDED.freed_as, first_offset = 0, messages = n.messages + EXCLUDED.messages - n.first_offset, bytes = n.bytes + EXCLUDED.bytes
    )
    SELECT max(g.start_offset) INTO v_floor FROM gone g;
    IF f.ctid IS NULL THEN
        INSERT INTO partition_floors (queue_id, freed, reused, next_offset) VALUES (p_queue, cardinality(v_ids), 0, v_floor);
    ELSE
        UPDATE partition_floors x SET freed = x.freed + cardinality(v_ids), next_offset = GREATEST(x.next_offset, v_floor) WHERE x.ctid = f.ctid;
    END IF;
    PERFORM partitions_remove(v_ids);
    DELETE FROM share_partitions x WHERE x.partition_id = ANY (v_ids);
    DELETE FROM share_progress x WHERE x.partition_id = ANY (v_ids);
    RETURN v_ids;
END
$$;
