-- group_configs_alter is group_configs_alter_base, and gives a share group the order that queen.order then names. It
-- fails with QG001 if that changes the order in a topic where the group has unfinished records, whose keys may not be stored.
--
-- Locks: if the change names queen.order, the group (shared), the call, its subscriptions by queue and share_partitions by partition. Then
-- those of group_configs_alter_base. Indexes: subscriptions_group, share_partitions_queue and the primary keys.
CREATE FUNCTION group_configs_alter(p_call uuid, p_group text, p_set jsonb, p_delete text[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_name      CONSTANT text := 'queen.order';
    v_by_key    CONSTANT boolean := (p_set ->> c_name = 'key') IS TRUE;
    v_queues    bigint[];
    v_partition bigint;
    s           share_progress;
BEGIN
    IF p_set ? c_name OR c_name = ANY (p_delete) THEN
        PERFORM group_lock(p_group, false);
        IF call_begin(p_call) IS NOT NULL THEN
            RETURN;
        END IF;
        PERFORM FROM subscriptions b WHERE b.group_name = p_group AND b.kind = 'share' ORDER BY b.queue_id FOR UPDATE;
        v_queues := ARRAY(SELECT b.queue_id FROM subscriptions b
                           WHERE b.group_name = p_group AND b.kind = 'share' AND b.key_order <> v_by_key
                             AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = b.queue_id));
        FOR v_partition IN SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = ANY (v_queues) AND x.group_name = p_group ORDER BY 1 LOOP
            s := share_lock(v_partition, p_group);
            IF s.unfinished + s.retries > 0 THEN
                RAISE EXCEPTION 'group % has unfinished records', p_group USING ERRCODE = 'QG001';
            END IF;
        END LOOP;
        UPDATE subscriptions b SET key_order = v_by_key WHERE b.queue_id = ANY (v_queues) AND b.group_name = p_group;
    END IF;
    PERFORM group_configs_alter_base(p_call, p_group, p_set, p_delete);
END
$$;
