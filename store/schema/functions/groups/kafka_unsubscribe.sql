-- kafka_unsubscribe deletes a group's kafka_subscriptions to those of p_queues in which it has no cursor,
-- and which no member has begun to read after p_before. It returns the number of those queues in which the group was among kafka_groups.
--
-- Locks: the rows, skipped if a commit or a member holds them. Indexes: those of group_has_cursor
-- and the primary keys.
CREATE FUNCTION kafka_unsubscribe(p_group text, p_queues bigint[], p_before timestamptz) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue bigint;
    v_ids   uuid[];
    v_n     integer := 0;
BEGIN
    FOR v_queue IN SELECT DISTINCT u.id FROM unnest(p_queues) u(id) LOOP
        v_ids := ARRAY(SELECT k.id FROM kafka_subscriptions k
                        WHERE k.queue_id = v_queue AND k.group_name = p_group AND k.joined_at <= p_before FOR UPDATE SKIP LOCKED);
        CONTINUE WHEN v_ids = '{}';
        CONTINUE WHEN group_has_cursor(v_queue, p_group, true);
        v_n := v_n + (SELECT count(*) FROM kafka_groups(v_queue) k WHERE k.group_name = p_group);
        DELETE FROM kafka_subscriptions k WHERE k.queue_id = v_queue AND k.group_name = p_group AND k.id = ANY (v_ids);
    END LOOP;
    RETURN v_n;
END
$$;
