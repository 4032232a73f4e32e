-- group_delete is one step of deleting a group or some of its offsets. cursors_delete, which it calls through share_delete,
-- documents the result and the first ten parameters. The first step also deletes and
-- counts the offsets in scope that are pending in Kafka transactions, so that no commit restores
-- them. Like a cursor, such an offset stays if the slot's owner began its request later. The last step also
-- deletes and counts the group's kafka_subscriptions in scope, unless it still has a cursor in their queue.
--
-- If p_id is not null, the step is refused with "members" while that Kafka consumer group in slot p_id_slot has
-- members. With p_force, it removes and counts them instead, and ends leases and record locks.
--
-- Pending offsets are locked before cursors, as in txn_end_offsets. A transaction that is
-- committing therefore finishes first, and its cursors are deleted too. A deadlock remains
-- possible with both the end of a transaction and the sweep of one of its queues. PostgreSQL
-- then aborts one of the three calls, which is safe to retry.
--
-- Locks: the call's advisory lock; the slot (exclusive with p_id); transaction_offsets in primary
-- key order; then those of group_release and share_delete; those of subscriptions_deleted,
-- or the retention locks (shared); then those of kafka_unsubscribe. The caller holds the group's lock.
-- Indexes: transaction_offsets_group, transaction_offsets_pkey, kafka_subscriptions_group, log_partitions_pkey.
CREATE FUNCTION group_delete(
    p_call uuid, p_group text, p_slot integer, p_slot_epoch bigint, p_slot_serial bigint,
    p_queue bigint, p_partition bigint[], p_subscriptions boolean, p_after bigint, p_rows integer,
    p_id_slot integer, p_id bytea, p_force boolean
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result  jsonb := call_begin(p_call);
    v_pending transaction_offsets[] := '{}';
    v_row     transaction_offsets;
    v_members integer;
    v_waiting integer := 0;
    v_kafka   integer := 0;
    v_queues  bigint[];
BEGIN
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    v_members := group_fence(p_id_slot, p_id, p_force);
    IF v_members > 0 AND NOT p_force THEN
        v_result := '{"refused": "members"}';
        PERFORM call_end(p_call, v_result);
        RETURN v_result;
    END IF;
    IF p_after = 0 THEN
        PERFORM FROM group_slots s WHERE s.slot = p_slot AND s.epoch = p_slot_epoch FOR SHARE;
        v_pending := ARRAY(
            SELECT o FROM transaction_offsets o
             WHERE o.group_name = p_group
               AND (p_slot_epoch = 0 OR ((o.slot_epoch, o.slot_serial) > (p_slot_epoch, p_slot_serial)) IS NOT TRUE)
               AND CASE WHEN p_partition IS NOT NULL THEN o.partition_id = ANY (p_partition)
                        ELSE p_queue IS NULL OR p_queue = (SELECT p.queue_id FROM log_partitions p WHERE p.id = o.partition_id) END
             ORDER BY o.producer_id, o.serial, o.partition_id FOR UPDATE);
    END IF;
    IF p_force THEN
        PERFORM group_release(p_group, p_queue);
    END IF;
    v_queues := ARRAY(SELECT b.queue_id FROM subscriptions b WHERE b.group_name = p_group AND (p_queue IS NULL OR b.queue_id = p_queue));
    v_result := share_delete(gen_random_uuid(), p_group, p_slot, p_slot_epoch, p_slot_serial,
                               p_queue, p_partition, p_subscriptions, p_after, p_rows);
    IF v_result -> 'refused' IS NULL THEN
        FOREACH v_row IN ARRAY v_pending LOOP
            DELETE FROM transaction_offsets o
             WHERE o.producer_id = v_row.producer_id AND o.serial = v_row.serial
               AND o.partition_id = v_row.partition_id AND o.group_name = p_group;
        END LOOP;
        IF NOT p_subscriptions THEN  -- the group restarts from its subscriptions
            PERFORM pg_advisory_xact_lock_shared(retention_lock_key(u.id)) FROM unnest(v_queues) u(id);
        ELSIF p_partition IS NULL AND v_result ->> 'after' IS NULL THEN
            v_waiting := subscriptions_deleted(p_group, p_queue, v_queues);
        END IF;
        IF v_result ->> 'after' IS NULL THEN
            v_queues := CASE WHEN p_partition IS NOT NULL
                             THEN ARRAY(SELECT (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) FROM unnest(p_partition) u(id))
                             WHEN p_queue IS NOT NULL THEN ARRAY[p_queue]
                             ELSE ARRAY(SELECT k.queue_id FROM kafka_subscriptions k WHERE k.group_name = p_group) END;
            v_kafka := kafka_unsubscribe(p_group, v_queues, 'infinity');
        END IF;
        v_result := v_result || jsonb_build_object('deleted', (v_result -> 'deleted')::integer + cardinality(v_pending) + v_members + v_waiting + v_kafka);
    END IF;
    PERFORM call_end(p_call, v_result);
    RETURN v_result;
END
$$;
