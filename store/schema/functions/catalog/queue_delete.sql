-- queue_delete marks a queue as deleted. Its name is free at once, and deleted_sweep removes its rows later.
--
-- It returns the queue's row, or JSON null if there is no such queue. It waits for appends in flight, and later ones see the
-- tombstone once they have their partition's lock.
--
-- Its timers and outbox rows are deleted first, or they would create it again. While some remain, the queue stays, and the
-- result is that of queue_inbound_delete as a JSON string.
--
-- The tombstone records p_call, so a retry returns the same result until the queue is swept. The function inserts no row,
-- not even into calls: a full disk may have no page for one, and deleting a queue is the way to free space.
--
-- Locks: those of queue_inbound_delete, the queue's row, its partitions in ascending id, then the cluster row.
CREATE FUNCTION queue_delete(p_call uuid, p_id bigint) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer  jsonb;
    v_deleted boolean;
    v_by      uuid;
    v_version bigint;
    v_inbound CONSTANT text := queue_inbound_delete(p_id);
BEGIN
    IF v_inbound <> 'done' THEN
        RETURN to_jsonb(v_inbound);
    END IF;
    SELECT to_jsonb(q), q.deleted_at IS NOT NULL, q.deleted_by INTO v_answer, v_deleted, v_by
      FROM queues q WHERE q.id = p_id FOR NO KEY UPDATE;
    IF NOT FOUND OR v_deleted AND v_by IS DISTINCT FROM p_call THEN
        RETURN 'null';
    ELSIF v_deleted THEN
        RETURN v_answer;
    END IF;
    PERFORM 1 FROM log_partitions WHERE queue_id = p_id ORDER BY id FOR NO KEY UPDATE;
    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    UPDATE queues q SET deleted_at = clock_timestamp(), deleted_by = p_call, version = v_version
     WHERE q.id = p_id RETURNING to_jsonb(q) INTO v_answer;
    RETURN v_answer;
END
$$;
