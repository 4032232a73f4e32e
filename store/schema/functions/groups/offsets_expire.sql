-- offsets_expire deletes up to p_rows expired Kafka offsets of a group with cursors_expire, which documents the parameters. It
-- then deletes the group's kafka_subscriptions to the queues in which it has no offset left, unless members read them.
-- It returns the number of offsets deleted, or -1 if the slot's epoch has changed.
--
-- A group that never committed has no offset that could expire. Its subscription lasts as long as an offset
-- would, had it been committed when a member last began to read.
--
-- Locks: those of cursors_expire, then those of kafka_unsubscribe.
-- Indexes: kafka_subscriptions_group, group_activity_pkey, queues_pkey.
CREATE FUNCTION offsets_expire(
    p_group text, p_slot integer, p_slot_epoch bigint, p_age_ms bigint, p_seen_ms bigint, p_keep text[], p_rows integer
) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_n   CONSTANT integer := cursors_expire(p_group, p_slot, p_slot_epoch, p_age_ms, p_seen_ms, p_keep, p_rows);
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    IF v_n < 0 OR p_keep IS NULL AND EXISTS (SELECT FROM group_activity a
                                              WHERE a.group_name = p_group AND a.seen_at > v_now - p_seen_ms * interval '1 millisecond') THEN
        RETURN v_n;
    END IF;
    PERFORM kafka_unsubscribe(p_group, ARRAY(
        SELECT k.queue_id FROM kafka_subscriptions k
         WHERE k.group_name = p_group
           AND (SELECT q.deleted_at IS NULL AND q.name = ANY (p_keep) FROM queues q WHERE q.id = k.queue_id) IS NOT TRUE),
        v_now - p_age_ms * interval '1 millisecond');
    RETURN v_n;
END
$$;
