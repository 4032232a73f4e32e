-- mirror_offsets_copy stores a group's committed offsets from the source cluster. It ignores topics that were never mirrors,
-- and is idempotent. With p_validate, it changes nothing.
--   o_used    the topics that it left out, because mirror_group_used returns them
--   o_active  offsets were left out. If o_used is empty, all were, because another kind of group has the name
--   o_behind  the total by which offsets were lowered
--
-- The row of mirror_groups is active if the group was used in any mirror, also outside this call.
--
-- An offset beyond the copy is lowered to the end of the copy, and loses its metadata. A consumer
-- that moves too early then reads records again, but skips none. An unchanged offset is written
-- again each hour, so that it does not expire.
--
-- Locks: for a share group those of order_lock (shared); the group's advisory lock; its share state or cursors in ascending partition; then its row
-- of mirror_groups. Indexes: those of mirror_group_used.
CREATE FUNCTION mirror_offsets_copy(
    p_group text, p_slot integer, p_id bytea, p_share boolean,
    p_partition bigint[], p_offset bigint[], p_metadata bytea[],  -- ascending and distinct partitions
    p_validate boolean,
    OUT o_active boolean, OUT o_behind bigint, OUT o_reported_at timestamptz, OUT o_used text[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_used   bigint[] := mirror_group_used(p_group, p_slot, p_id, p_share);
    v_given  bigint[];  -- the queues of p_partition
    v_unused bigint[];  -- the partitions outside v_used
    v_queues bigint[];
    v_queue  bigint;
BEGIN
    SELECT array_agg(DISTINCT p.queue_id), array_agg(u.id ORDER BY u.id) FILTER (WHERE p.queue_id <> ALL (v_used)) INTO v_given, v_unused
      FROM unnest(p_partition) u(id) CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p;
    IF v_unused IS NOT NULL AND NOT p_validate THEN -- else the locks would only delay the group's consumers
        PERFORM order_lock(ARRAY(SELECT (SELECT q.name FROM queues q WHERE q.id = u.id) FROM unnest(v_given) u(id)), false) WHERE p_share;
        PERFORM group_lock(p_group, true);
        PERFORM share_lock(u.id, p_group) FROM unnest(v_unused) u(id) WHERE p_share;
        PERFORM FROM cursors c WHERE c.group_name = p_group AND c.partition_id = ANY (v_unused) ORDER BY c.partition_id FOR NO KEY UPDATE;
        v_queues := mirror_group_used(p_group, p_slot, p_id, p_share);
        v_used := CASE WHEN v_queues IS NOT NULL THEN v_used || v_queues END;
    END IF;
    o_used := ARRAY(SELECT (SELECT q.name FROM queues q WHERE q.id = u.id) FROM unnest(v_given) u(id) WHERE u.id = ANY (v_used) ORDER BY 1);
    o_active := v_used IS NULL OR o_used <> '{}';
    o_behind := 0;
    o_reported_at := clock_timestamp();
    IF p_validate THEN
        RETURN;
    END IF;
    IF v_unused IS NOT NULL THEN
        WITH placed AS MATERIALIZED (
            SELECT u.id, p.queue_id, w.at, u.wanted - w.at AS behind, CASE WHEN w.at = u.wanted THEN u.metadata ELSE '' END AS metadata
              FROM unnest(p_partition, p_offset, p_metadata) u(id, wanted, metadata)
             CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
             CROSS JOIN LATERAL (SELECT x.promoted_at FROM mirrors x WHERE x.queue_id = p.queue_id LIMIT 1) m
              LEFT JOIN LATERAL (SELECT x.promoted_end FROM mirror_partitions x WHERE x.partition_id = u.id LIMIT 1) e ON true
              LEFT JOIN LATERAL (SELECT x.end_offset FROM log_txns x WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
             CROSS JOIN LATERAL (SELECT LEAST(u.wanted, COALESCE(e.promoted_end, t.end_offset + 1, 0)) AS at) w
             WHERE (m.promoted_at IS NULL OR e.promoted_end IS NOT NULL) -- else it was added after the promotion
               AND p.queue_id <> ALL (v_used)
               AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id)
        ), changed AS (
            SELECT x.* FROM placed x
             WHERE (CASE WHEN p_share
                         THEN (SELECT s.next_offset = x.at FROM share_progress s WHERE s.partition_id = x.id AND s.group_name = p_group
                                ORDER BY s.version DESC LIMIT 1)
                         ELSE (SELECT c.next_offset = x.at AND c.metadata = x.metadata AND c.committed_at > o_reported_at - interval '1 hour'
                                 FROM cursors c WHERE c.partition_id = x.id AND c.group_name = p_group) END) IS NOT TRUE
        )
        SELECT (SELECT LEAST(COALESCE(sum(x.behind), 0), 9223372036854775807) FROM placed x), array_agg(DISTINCT c.queue_id),
               array_agg(c.id ORDER BY c.id), array_agg(c.at ORDER BY c.id), array_agg(c.metadata ORDER BY c.id)
          INTO o_behind, v_queues, p_partition, p_offset, p_metadata FROM changed c;
    END IF;
    IF v_queues IS NOT NULL THEN
        IF p_share THEN
            FOREACH v_queue IN ARRAY v_queues LOOP
                PERFORM share_init(p_group, v_queue, '{}', '{}')
                  WHERE NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = v_queue AND b.group_name = p_group);
            END LOOP;
            PERFORM share_reset(p_group, p_partition, p_offset);
        ELSE
            PERFORM cursors_commit(p_group, 0, 0, 0, p_partition, p_offset, array_fill(-1, ARRAY[cardinality(p_partition)]), p_metadata, true);
        END IF;
        INSERT INTO mirror_offsets (partition_id, group_name, next_offset, committed_at)
        SELECT u.id, p_group, u.at, (SELECT c.committed_at FROM cursors c WHERE c.partition_id = u.id AND c.group_name = p_group)
          FROM unnest(p_partition, p_offset) u(id, at)
        ON CONFLICT (partition_id, group_name) DO UPDATE SET next_offset = EXCLUDED.next_offset, committed_at = EXCLUDED.committed_at;
    END IF;
    INSERT INTO mirror_groups (group_name, share, active, behind, reported_at)
    VALUES (p_group, p_share, o_active OR EXISTS (SELECT FROM unnest(v_used) u(id) WHERE (SELECT true FROM mirrors m WHERE m.queue_id = u.id)),
            o_behind, o_reported_at)
    ON CONFLICT (group_name) DO UPDATE
       SET share = EXCLUDED.share, active = EXCLUDED.active, behind = EXCLUDED.behind, reported_at = EXCLUDED.reported_at;
END
$$;
