-- replay_lock is the first step of dead_letters_replay. It takes the locks for a replay to a group in the ascending p_partitions, and
-- creates the group's state where that is missing. It returns the subscription, which is all null if there is none.
-- p_hashes is null unless the queue deduplicates ids until their jobs are completed.
--
-- Locks: with p_hashes, the advisory locks of the ids in ascending order, and the partitions; the subscription (shared); then by partition
-- those of share_lock or the cursors. Indexes: the primary keys.
CREATE FUNCTION replay_lock(p_queue bigint, p_group text, p_partitions bigint[], p_hashes uuid[]) RETURNS subscriptions
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_partition bigint;
    b           subscriptions;
BEGIN
    IF p_hashes IS NOT NULL THEN
        PERFORM pg_advisory_xact_lock(k.key)
           FROM (SELECT DISTINCT hashtextextended(h::text, hashtext(current_schema())::bigint + 4) FROM unnest(p_hashes) h ORDER BY 1) k(key);
        PERFORM FROM unnest(p_partitions) u(id) CROSS JOIN LATERAL (SELECT FROM log_partitions x WHERE x.id = u.id LIMIT 1 FOR NO KEY UPDATE) p;
    END IF;
    SELECT x.* INTO b FROM subscriptions x WHERE x.queue_id = p_queue AND x.group_name = p_group FOR KEY SHARE;
    IF b.kind IS NULL OR b.kind = 'ordered' AND b.protocol = 'kafka' THEN
        RETURN b;
    END IF;
    FOREACH v_partition IN ARRAY p_partitions LOOP
        IF b.kind = 'ordered' THEN
            PERFORM FROM cursors c WHERE c.partition_id = v_partition AND c.group_name = p_group FOR NO KEY UPDATE;
        ELSE
            PERFORM FROM share_partitions s WHERE s.partition_id = v_partition AND s.group_name = p_group FOR UPDATE;
        END IF;
        CONTINUE WHEN FOUND;
        IF b.kind = 'ordered' THEN
            PERFORM cursor_lock(v_partition, p_group, GREATEST(g.next_offset, x.start_offset))
               FROM log_partitions x, group_position(v_partition, p_group, b.created_at) g WHERE x.id = v_partition;
        ELSE
            PERFORM share_create(p_queue, v_partition, p_group, COALESCE((share_state(v_partition, p_group) ->> 'next')::bigint, 0));
            PERFORM share_lock(v_partition, p_group);
        END IF;
    END LOOP;
    RETURN b;
END
$$;
