-- cursors_expire deletes up to p_rows offsets of a group that a Kafka client committed
-- at least p_age_ms ago. It skips leased partitions and those with a pending transactional
-- offset. It returns the number deleted, or -1 if the slot's epoch has changed. It is a step of offsets_expire.
--
-- If the group has members, p_keep lists the queues they read, whose offsets stay.
-- Otherwise it is null, and nothing is deleted if a member was seen within p_seen_ms.
--
-- A subscription to all messages, as a seek stores it, expires with the group's last offset in its queue.
--
-- Locks: the advisory lock of group_lock (exclusive), because a commit does not lock its unchanged cursors;
-- the slot (shared), cursors in ascending partition, subscriptions (skipped if locked), then
-- the group's activity.
-- Indexes: group_slots_pkey, group_activity_pkey, cursors_group, cursors_pkey,
-- transaction_offsets_group, log_partitions_pkey, queues_pkey.
CREATE FUNCTION cursors_expire(
    p_group      text,
    p_slot       integer,
    p_slot_epoch bigint,
    p_age_ms     bigint,
    p_seen_ms    bigint,
    p_keep       text[],
    p_rows       integer
) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   timestamptz;
    v_parts bigint[];
    v_n     integer;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_group, hashtext(current_schema())));
    PERFORM 1 FROM group_slots s WHERE s.slot = p_slot AND s.epoch = p_slot_epoch FOR SHARE;
    IF NOT FOUND THEN
        RETURN -1;
    END IF;
    v_now := clock_timestamp();
    IF p_keep IS NULL AND EXISTS (SELECT FROM group_activity a WHERE a.group_name = p_group
                                     AND a.seen_at > v_now - p_seen_ms * interval '1 millisecond') THEN
        RETURN 0;
    END IF;
    v_parts := ARRAY(SELECT c.partition_id FROM cursors c
                      WHERE c.group_name = p_group AND c.kafka
                        AND (SELECT l.committed_at FROM last_commit(c.committed_at, c.commit_set) l) <= v_now - p_age_ms * interval '1 millisecond'
                        AND (c.lease_until IS NULL OR c.lease_until <= v_now)
                        AND NOT EXISTS (SELECT FROM transaction_offsets o WHERE o.group_name = p_group AND o.partition_id = c.partition_id)
                        AND (p_keep IS NULL OR NOT EXISTS (
                             SELECT FROM log_partitions p JOIN queues q ON q.id = p.queue_id
                              WHERE p.id = c.partition_id AND q.deleted_at IS NULL AND q.name = ANY (p_keep)))
                      ORDER BY c.partition_id LIMIT p_rows FOR UPDATE OF c);
    DELETE FROM cursors c WHERE c.group_name = p_group AND c.partition_id = ANY (v_parts);
    GET DIAGNOSTICS v_n = ROW_COUNT;
    DELETE FROM subscriptions b WHERE b.group_name = p_group AND b.queue_id = ANY (ARRAY(
        SELECT y.queue_id FROM (SELECT DISTINCT (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) AS id FROM unnest(v_parts) u(id)) q
         CROSS JOIN LATERAL (SELECT x.queue_id FROM subscriptions x
                              WHERE x.queue_id = q.id AND x.group_name = p_group AND x.created_at = '-infinity' FOR UPDATE SKIP LOCKED) y
         WHERE NOT group_has_cursor(y.queue_id, p_group, true)));
    IF p_keep IS NULL AND NOT EXISTS (SELECT FROM cursors c WHERE c.group_name = p_group) THEN
        DELETE FROM group_activity a WHERE a.group_name = p_group;
    END IF;
    RETURN v_n;
END
$$;
