-- group_configs_alter removes the configs p_delete of a group, then sets those of p_set. A group that has none left
-- loses its row. A retry with the same p_call changes nothing.
--
-- A share group gets the order that queen.order then names, or without that config the order of each queue. The call fails with QG001 if that changes the order in a
-- topic where the group has unfinished records, whose keys may not be stored.
--
-- Locks: the call's advisory lock, then the row of cluster, which guards group_configs. With queen.order: the group's advisory
-- lock (shared), the call's, subscriptions by queue, share_partitions by partition, then cluster.
-- Indexes: subscriptions_group, share_partitions_queue and the primary keys.
CREATE FUNCTION group_configs_alter(p_call uuid, p_group text, p_set jsonb, p_delete text[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_name      CONSTANT text := 'queen.order';
    v_by_key    CONSTANT boolean := p_set ->> c_name = 'key';  -- null without the config
    v_sets_order CONSTANT boolean := p_set ? c_name OR c_name = ANY (p_delete);
    v_configs   jsonb;
    v_queues    bigint[];
    v_partition bigint;
    s           share_progress;
BEGIN
    IF v_sets_order THEN
        PERFORM group_lock(p_group, false);
    END IF;
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN;
    END IF;
    IF v_sets_order THEN
        PERFORM FROM subscriptions b WHERE b.group_name = p_group AND b.kind = 'share' ORDER BY b.queue_id FOR UPDATE;
        v_queues := ARRAY(SELECT b.queue_id FROM subscriptions b
                           WHERE b.group_name = p_group AND b.kind = 'share'
                             AND (SELECT q.deleted_at IS NULL AND b.key_order <> COALESCE(v_by_key, q.key_order) FROM queues q WHERE q.id = b.queue_id));
        FOR v_partition IN SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = ANY (v_queues) AND x.group_name = p_group ORDER BY 1 LOOP
            s := share_lock(v_partition, p_group);
            IF s.unfinished + s.retries > 0 THEN
                RAISE EXCEPTION 'group % has unfinished records', p_group USING ERRCODE = 'QG001';
            END IF;
        END LOOP;
        UPDATE subscriptions b SET key_order = NOT b.key_order WHERE b.queue_id = ANY (v_queues) AND b.group_name = p_group;
    END IF;
    UPDATE cluster SET catalog_version = catalog_version + 1;
    DELETE FROM group_configs WHERE group_name = p_group RETURNING configs INTO v_configs;
    v_configs := (COALESCE(v_configs, '{}') - COALESCE(p_delete, '{}')) || COALESCE(p_set, '{}');
    IF v_configs <> '{}' THEN
        INSERT INTO group_configs (group_name, configs) VALUES (p_group, v_configs);
    END IF;
    PERFORM call_end(p_call, 'true');
END
$$;
