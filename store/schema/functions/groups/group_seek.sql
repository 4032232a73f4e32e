-- group_seek moves a group's offsets in partitions of one queue, so that no earlier consumer
-- can move them back. It removes the group's Kafka members and the offsets in these partitions
-- that are pending in transactions, and resets failure counts. A null p_queue stands for the queue
-- of the partitions.
--
-- A group that is new to the queue is subscribed to all its messages, even if no partition is
-- given. It gets the kind that the queue's options name. On a Kafka topic a named group has cursors until its first
-- pop (see subscribe), because Kafka consumers may be about to use it. A seek never decides a group's protocol or order.
-- Until group_has_consumed, the offsets become its start.
-- The call fails with QG001 for a share group that is new to the queue.
--
-- An offset below the log start is raised to it, and retention by consumption then keeps everything
-- from there on. The result has the partitions that exist in ascending order, the offset for each
-- of p_partition, and the number of members removed.
--
-- Locks: those of group_lock and group_fence; transaction_offsets in primary key order; the
-- retention lock (shared); those of subscriptions_add and offsets_commit; then those of skips_add, and rows of job_generations and retries.
-- Indexes: transaction_offsets_group, log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION group_seek(
    p_group text, p_slot integer, p_id bytea,
    p_partition bigint[], p_offset bigint[], p_epoch integer[], p_metadata bytea[], p_queue bigint,
    OUT stored bigint[], OUT offsets bigint[], OUT removed integer
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_default_group CONSTANT text := chr(1);
    v_row   transaction_offsets;
    v_queue record;
    v_part  bigint;
    v_skips group_skips[];
BEGIN
    PERFORM group_lock(p_group, true);
    removed := group_fence(p_slot, p_id, true);
    FOR v_row IN
        SELECT o.* FROM transaction_offsets o WHERE o.group_name = p_group AND o.partition_id = ANY (p_partition)
         ORDER BY o.producer_id, o.serial, o.partition_id FOR UPDATE
    LOOP
        DELETE FROM transaction_offsets o
         WHERE o.producer_id = v_row.producer_id AND o.serial = v_row.serial
           AND o.partition_id = v_row.partition_id AND o.group_name = p_group;
    END LOOP;

    SELECT q.id, q.fixed, q.deleted_at INTO v_queue FROM queues q
     WHERE q.id = COALESCE(p_queue, (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition[1]));
    PERFORM pg_advisory_xact_lock_shared(retention_lock_key(v_queue.id));
    IF v_queue.id IS NOT NULL AND v_queue.deleted_at IS NULL AND removed = 0
       AND NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = v_queue.id AND b.group_name = p_group) THEN
        IF NOT group_has_cursor(v_queue.id, p_group, true) THEN
            IF '{share}' = subscriptions_add(ARRAY[v_queue.id], p_group, NULL, NULL,
                                       CASE WHEN v_queue.fixed AND p_group <> c_default_group THEN 'ordered' END, p_slot, p_id, NULL) THEN
                RAISE EXCEPTION 'group % is a share group', p_group USING ERRCODE = 'QG001';
            END IF;
        END IF;
    END IF;

    p_offset := ARRAY(SELECT GREATEST(u.target, (SELECT p.start_offset FROM log_partitions p WHERE p.id = u.id))
                        FROM unnest(p_partition, p_offset) WITH ORDINALITY u(id, target, i) ORDER BY u.i);
    v_skips := skips_of_seek(p_group, p_partition, p_offset);
    stored := (offsets_commit(p_group, 0, 0, 0, p_partition, p_offset, p_epoch, p_metadata, false, NULL)).stored;
    PERFORM skips_add(v_skips, stored);
    -- No trigger fires for a cursor that does not move back. Its next jobs may have receipts that no ack has followed.
    PERFORM receipts_void(c.partition_id, p_group, c.next_offset) FROM cursors c WHERE c.partition_id = ANY (stored) AND c.group_name = p_group;
    offsets := p_offset;
    FOR v_part IN SELECT u.id FROM unnest(stored) u(id)
                   WHERE (SELECT c.failing > 0 FROM cursors c WHERE c.partition_id = u.id AND c.group_name = p_group)
    LOOP
        DELETE FROM retries r WHERE r.partition_id = v_part AND r.group_name = p_group;
        UPDATE cursors c SET failing = 0 WHERE c.partition_id = v_part AND c.group_name = p_group;
    END LOOP;
END
$$;
