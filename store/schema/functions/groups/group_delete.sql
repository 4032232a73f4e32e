-- group_delete is group_delete_base. Its last step also deletes and counts the group's kafka_subscriptions
-- in scope, unless it still has a cursor in their queue.
--
-- Locks: the call's advisory lock, those of group_delete_base, then those of kafka_unsubscribe. The caller
-- holds the group's lock. Indexes: kafka_subscriptions_group, log_partitions_pkey.
CREATE FUNCTION group_delete(
    p_call uuid, p_group text, p_slot integer, p_slot_epoch bigint, p_slot_serial bigint,
    p_queue bigint, p_partition bigint[], p_subscriptions boolean, p_after bigint, p_rows integer,
    p_id_slot integer, p_id bytea, p_force boolean
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result jsonb := call_begin(p_call);
    v_queues bigint[];
BEGIN
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    v_result := group_delete_base(gen_random_uuid(), p_group, p_slot, p_slot_epoch, p_slot_serial,
                               p_queue, p_partition, p_subscriptions, p_after, p_rows, p_id_slot, p_id, p_force);
    IF v_result -> 'refused' IS NULL AND v_result ->> 'after' IS NULL THEN
        v_queues := CASE WHEN p_partition IS NOT NULL
                         THEN ARRAY(SELECT (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) FROM unnest(p_partition) u(id))
                         WHEN p_queue IS NOT NULL THEN ARRAY[p_queue]
                         ELSE ARRAY(SELECT k.queue_id FROM kafka_subscriptions k WHERE k.group_name = p_group) END;
        v_result := v_result || jsonb_build_object('deleted', (v_result -> 'deleted')::integer + kafka_unsubscribe(p_group, v_queues, 'infinity'));
    END IF;
    PERFORM call_end(p_call, v_result);
    RETURN v_result;
END
$$;
