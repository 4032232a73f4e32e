-- subscriptions_add subscribes an HTTP group to the queues that are new to it, and returns its kind
-- in each queue. It starts with the messages stored after p_from, or p_ago_ms before now, or
-- with all. A null p_kind accepts ordered and unordered subscriptions, and creates the kind
-- that each queue's options name, unless the group already has offsets there. Without p_popped, the
-- group's first consumer still decides its protocol and its order. p_own_order says that the pop has asked for its order.
--
-- p_ago_ms asks for new messages only, and p_from may give the exact time of that request. A
-- partition in which a Kafka transaction was open then starts at its last stable offset, so that the
-- group gets the whole transaction. p_selection is null or as for subscription_start. Messages from
-- before the group's last deletion are not new.
--
-- A group that a seek or an HTTP consumer has given a cursor is not new to that queue. It gets all
-- messages of the other partitions, as its lag has counted.
--
-- If the group has another kind in any of the queues, nothing is stored, and its kind in the
-- new queues is empty. While the Kafka consumer group p_id in slot p_slot has members, the group
-- is ordered in every queue that is new to it.
--
-- Locks: the group's advisory lock, exclusive if it may become unordered, to keep offset commits
-- out; then those of subscription_start; subscriptions in ascending queue; then group_skips, and new cursors
-- or share state, in ascending partition. Indexes: log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION subscriptions_add(
    p_queues bigint[], p_group text, p_from timestamptz, p_ago_ms bigint, p_kind text, p_slot integer, p_id bytea,
    p_selection text[], p_popped boolean DEFAULT false, p_own_order boolean DEFAULT false
) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_since   timestamptz := COALESCE(p_from, clock_timestamp() - p_ago_ms * interval '1 millisecond', '-infinity');
    v_wanted  CONSTANT bigint[] := ARRAY(  -- the queues in which a new subscription would be unordered
        SELECT u.id FROM unnest(p_queues) u(id)
         WHERE COALESCE(p_kind = 'unordered', (SELECT q.unordered FROM queues q WHERE q.id = u.id)));
    v_ordered bigint[];
    v_kinds   text[];
    v_new     bigint[];
    v_starts  timestamptz[];  -- for v_new
    k         record;
BEGIN
    PERFORM group_lock(p_group, v_wanted <> '{}');
    IF EXISTS (SELECT FROM share_groups g WHERE g.group_name = p_group) THEN
        RETURN array_fill('share'::text, ARRAY[cardinality(p_queues)]);
    END IF;
    IF v_wanted <> '{}' THEN
        v_ordered := CASE WHEN group_members(p_slot, p_id) > 0 THEN p_queues ELSE offset_queues(p_group) END;
    END IF;
    v_kinds := ARRAY(SELECT COALESCE((SELECT b.kind FROM subscriptions b WHERE b.queue_id = u.id AND b.group_name = p_group),
                                     CASE WHEN u.id = ANY (v_ordered) THEN 'ordered' ELSE '' END)
                       FROM unnest(p_queues) WITH ORDINALITY u(id, i) ORDER BY u.i);
    IF p_kind <> ANY (array_remove(v_kinds, '')) THEN
        RETURN v_kinds;
    END IF;
    v_kinds := ARRAY(SELECT CASE WHEN u.kind <> '' THEN u.kind WHEN u.id = ANY (v_wanted) THEN 'unordered' ELSE 'ordered' END
                       FROM unnest(p_queues, v_kinds) WITH ORDINALITY u(id, kind, i) ORDER BY u.i);
    IF p_selection IS NOT NULL THEN
        v_since := subscription_start(p_group, p_selection, v_since, p_selection[1] = '' OR p_queues = '{}');
    END IF;
    DELETE FROM pending_subscriptions w WHERE w.ctid = ANY (ARRAY(
        SELECT y.ctid FROM unnest(p_queues) u(id)
         CROSS JOIN LATERAL (SELECT x.ctid FROM pending_subscriptions x
                              WHERE x.group_name = p_group AND x.queue_name = (SELECT q.name FROM queues q WHERE q.id = u.id)
                                FOR UPDATE SKIP LOCKED) y));
    WITH added AS (
        INSERT INTO subscriptions (queue_id, group_name, protocol, own_order, created_at, kind)
        SELECT u.id, p_group, CASE WHEN p_popped THEN 'http' ELSE 'none' END, p_own_order,
               CASE WHEN v_since = '-infinity' OR group_has_cursor(u.id, p_group, false) THEN '-infinity'
                    ELSE GREATEST(v_since, (SELECT d.deleted_at FROM deleted_subscriptions d
                                             WHERE p_ago_ms IS NOT NULL AND d.group_name = p_group AND d.queue_id = u.id)) END, u.kind
          FROM unnest(p_queues, v_kinds) u(id, kind)
         WHERE (SELECT true FROM subscriptions b WHERE b.queue_id = u.id AND b.group_name = p_group) IS NULL
         ORDER BY u.id
        ON CONFLICT DO NOTHING RETURNING queue_id, created_at
    )
    SELECT array_agg(queue_id), array_agg(created_at) INTO v_new, v_starts FROM added WHERE created_at > '-infinity';
    IF v_new IS NOT NULL THEN
        -- The group goes on from the offsets that Kafka consumers have committed, so the new time is not its start there.
        INSERT INTO group_skips AS s (group_name, partition_id, start_offset)
        SELECT p_group, p.id, 0 FROM unnest(v_new) u(id)
         CROSS JOIN LATERAL (SELECT x.id FROM log_partitions x WHERE x.queue_id = u.id ORDER BY x.number) p
         WHERE (SELECT true FROM cursors c WHERE c.partition_id = p.id AND c.group_name = p_group)
         ORDER BY p.id
            ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = 0 WHERE s.start_offset IS NULL;
    END IF;
    FOR k IN
        SELECT p.queue_id, p.id, t.open_from FROM unnest(v_new, v_starts) u(id, since)
         CROSS JOIN LATERAL (SELECT x.queue_id, x.id FROM log_partitions x WHERE x.queue_id = u.id ORDER BY x.number) p
         CROSS JOIN LATERAL (SELECT x.open_from FROM log_txns x WHERE x.partition_id = p.id AND x.created_at <= u.since
                              ORDER BY x.end_offset DESC LIMIT 1) t
         WHERE p_ago_ms IS NOT NULL AND t.open_from IS NOT NULL AND EXISTS (SELECT FROM transactional_ids x WHERE x.id >= '')
         ORDER BY p.id
    LOOP
        IF v_kinds[array_position(p_queues, k.queue_id)] = 'unordered' THEN
            PERFORM share_create(k.queue_id, k.id, p_group, k.open_from);
        ELSE
            INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
            VALUES (k.id, p_group, k.open_from, false, clock_timestamp())
            ON CONFLICT DO NOTHING;
        END IF;
        INSERT INTO group_skips (group_name, partition_id, start_offset, placed) VALUES (p_group, k.id, k.open_from, true) ON CONFLICT DO NOTHING;
    END LOOP;
    RETURN v_kinds;
END
$$;
