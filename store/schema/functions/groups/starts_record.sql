-- starts_record stores the starts that a group has only through the time of its subscription, so that the time can change.
-- It takes up to p_rows partitions with ids above p_after, or all for null, and returns the last of them. The result is null if none is left.
--
-- Locks: the group's advisory lock (shared); share_partitions and cursors by partition (shared); then rows of group_skips.
-- Indexes: subscriptions_group, share_partitions_queue, cursors_group and the primary keys.
CREATE FUNCTION starts_record(p_group text, p_after bigint, p_rows integer) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_page   bigint[];
    v_locked bigint[];
BEGIN
    PERFORM group_lock(p_group, false);
    v_page := ARRAY(
        SELECT u.id
          FROM ((SELECT c.partition_id FROM cursors c WHERE c.group_name = p_group AND c.partition_id > p_after ORDER BY c.partition_id LIMIT p_rows)
                 UNION ALL
                SELECT x.partition_id FROM subscriptions b
                 CROSS JOIN LATERAL (SELECT y.partition_id, y.group_name FROM share_partitions y WHERE y.queue_id = b.queue_id OFFSET 0) x
                 WHERE b.group_name = p_group AND b.kind <> 'ordered' AND x.group_name = p_group AND x.partition_id > p_after) u(id)
         ORDER BY u.id LIMIT p_rows);
    p_after := v_page[cardinality(v_page)];
    v_page := ARRAY(SELECT unnest(v_page)
                    EXCEPT SELECT k.partition_id FROM group_skips k
                            WHERE k.group_name = p_group AND k.partition_id BETWEEN v_page[1] AND p_after AND k.start_offset IS NOT NULL
                     ORDER BY 1);
    v_locked := ARRAY(SELECT u.id FROM unnest(v_page) u(id)
                       CROSS JOIN LATERAL (SELECT FROM share_partitions x WHERE x.partition_id = u.id AND x.group_name = p_group FOR KEY SHARE) locked);
    v_locked := v_locked || ARRAY(SELECT u.id FROM unnest(v_page) u(id)
                                   CROSS JOIN LATERAL (SELECT FROM cursors c WHERE c.partition_id = u.id AND c.group_name = p_group FOR SHARE) locked);
    INSERT INTO group_skips AS k (group_name, partition_id, start_offset)
    SELECT p_group, u.id, s.start_offset FROM unnest(v_locked) u(id)
     CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
     CROSS JOIN LATERAL group_start(p.queue_id, u.id, p_group) s
     ORDER BY u.id
        ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = EXCLUDED.start_offset WHERE k.start_offset IS NULL;
    RETURN p_after;
END
$$;
