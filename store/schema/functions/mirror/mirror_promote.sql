-- mirror_promote makes a mirrored topic writable, and records where its partitions end. p_ends has
-- the offset that each partition must have reached, by number, and may be empty. The function is
-- idempotent. Its verdict is 'ok', 'unknown' if the queue is no mirror, 'behind', 'data' if a partition
-- in p_ends ends with another writer's row, or 'unread' with the result of mirror_unread, unless p_force.
--
-- Locks: the queue's row, its partitions in ascending id, the cluster row, then the mirror's row.
-- Indexes: the primary keys, log_partitions_queue_id_number_key.
CREATE FUNCTION mirror_promote(p_queue bigint, p_ends bigint[], p_force boolean, OUT verdict text, OUT unread jsonb)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue    queues;
    v_ids      bigint[];
    v_ends     bigint[];
    v_version  bigint;
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE FOR NO KEY UPDATE;
    verdict := CASE WHEN FOUND AND EXISTS (SELECT FROM mirrors m WHERE m.queue_id = p_queue) THEN 'ok' ELSE 'unknown' END;
    IF verdict <> 'ok' OR NOT v_queue.mirrored THEN
        RETURN;
    END IF;
    PERFORM FROM log_partitions p WHERE p.queue_id = p_queue ORDER BY p.id FOR NO KEY UPDATE;
    SELECT array_agg(p.id ORDER BY p.number), array_agg(COALESCE((
               SELECT t.end_offset + 1 FROM log_txns t WHERE t.partition_id = p.id ORDER BY t.end_offset DESC LIMIT 1), 0) ORDER BY p.number)
      INTO v_ids, v_ends FROM log_partitions p WHERE p.queue_id = p_queue;
    IF EXISTS (SELECT FROM unnest(v_ends, p_ends) u(reached, wanted) WHERE COALESCE(u.reached, -1) < u.wanted) THEN
        verdict := 'behind';
        RETURN;
    END IF;
    -- A marker of this cluster would pass for the source's record at its offset.
    IF EXISTS (SELECT FROM unnest(v_ids[:cardinality(p_ends)]) u(id)
                WHERE (SELECT t.id_hi FROM log_txns t WHERE t.partition_id = u.id ORDER BY t.end_offset DESC LIMIT 1) <> 0) THEN
        verdict := 'data';
        RETURN;
    END IF;
    unread := CASE WHEN NOT p_force THEN mirror_unread(v_queue) END;
    IF unread IS NOT NULL THEN
        verdict := 'unread';
        RETURN;
    END IF;
    INSERT INTO mirror_partitions (partition_id, promoted_end) SELECT * FROM unnest(v_ids, v_ends)
    ON CONFLICT (partition_id) DO UPDATE SET promoted_end = EXCLUDED.promoted_end;
    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    UPDATE queues q SET mirrored = false, version = v_version WHERE q.id = p_queue;
    UPDATE mirrors m SET promoted_at = clock_timestamp(), lag = 0, seconds_left = NULL, error = '' WHERE m.queue_id = p_queue;
END
$$;
