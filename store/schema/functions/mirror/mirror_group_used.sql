-- mirror_group_used returns the queues in which a group is or was used in this cluster: it has an
-- offset there that the mirror did not write. Deleting the group from a queue therefore lets the
-- mirror copy it again. The result is null if the name belongs to another kind of group.
--
-- Members do not count, because they may read other topics than those that are still copied.
--
-- Locks: none. Indexes: cursors_group, subscriptions_group, transaction_offsets_group,
-- share_partitions_queue and the primary keys.
CREATE FUNCTION mirror_group_used(p_group text, p_slot integer, p_id bytea, p_share boolean) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_is_share CONSTANT boolean := EXISTS (SELECT FROM share_groups g WHERE g.group_name = p_group);
    v_used     bigint[];
BEGIN
    v_used := ARRAY(
        SELECT u.queue_id
          FROM (SELECT (SELECT p.queue_id FROM log_partitions p WHERE p.id = o.partition_id) AS queue_id
                  FROM transaction_offsets o WHERE o.group_name = p_group
                 UNION
                SELECT b.queue_id FROM subscriptions b WHERE b.group_name = p_group AND b.kind <> 'share'
                 UNION
                SELECT (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id)
                  FROM cursors c
                 WHERE c.group_name = p_group
                   AND (p_share OR NOT c.kafka OR c.committed_at IS DISTINCT FROM (
                            SELECT m.committed_at FROM mirror_offsets m WHERE m.partition_id = c.partition_id AND m.group_name = p_group))) u
         WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = u.queue_id));
    IF NOT p_share THEN
        RETURN CASE WHEN NOT v_is_share THEN v_used END;
    ELSIF NOT v_is_share THEN
        RETURN CASE WHEN v_used = '{}' AND group_members(p_slot, p_id) = 0 THEN v_used END;
    END IF;
    RETURN v_used || ARRAY(
        SELECT b.queue_id FROM subscriptions b
         WHERE b.group_name = p_group
           AND (SELECT true FROM share_partitions p
                 CROSS JOIN LATERAL (SELECT x.next_offset FROM share_progress x WHERE x.partition_id = p.partition_id AND x.group_name = p_group
                                      ORDER BY x.version DESC LIMIT 1) s
                 WHERE p.queue_id = b.queue_id AND p.group_name = p_group
                   AND s.next_offset <> COALESCE((SELECT m.next_offset FROM mirror_offsets m WHERE m.partition_id = p.partition_id AND m.group_name = p_group), 0)
                 LIMIT 1));
END
$$;
