-- subscribe subscribes an HTTP group to the queues of a pop, and returns its kind in each queue. See subscriptions_add for the
-- parameters and for where the group starts. If the group has another kind than p_kind in any queue, nothing is stored.
-- Otherwise its protocol in the queues becomes http, and with p_kind the order becomes its own.
-- In p_kind and in the result, 'key' is an unordered group that keeps order by key, and 'unordered' one that does not.
-- In a queue with key_order, a new group counts as 'key' against a pop that asks for no order.
-- A group that no pop has used yet, because a seek or a command for jobs has created it, first gets the order of a new group.
--
-- Locks: those of order_lock (shared), group_convert and subscriptions_add, then subscriptions, skipped if locked; the next pop calls again. Index: subscriptions_pkey.
CREATE FUNCTION subscribe(
    p_queues bigint[], p_group text, p_from timestamptz, p_ago_ms bigint, p_kind text, p_slot integer, p_id bytea,
    p_selection text[]
) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_unlimited CONSTANT integer := 2000000000;  -- such a group has begun no job
    v_kind  CONSTANT text := CASE p_kind WHEN 'key' THEN 'unordered' ELSE p_kind END;
    v_kinds text[];
BEGIN
    PERFORM order_lock(ARRAY(SELECT (SELECT q.name FROM queues q WHERE q.id = u.id) FROM unnest(p_queues) u(id)), false);
    PERFORM group_convert(gen_random_uuid(), u.id, p_group, p_slot, p_id, c_unlimited, c_unlimited, NULL, NULL, NULL, NULL,
                          p_popped => true, p_kind => p_kind)
       FROM unnest(p_queues) u(id)
      WHERE (SELECT b.protocol = 'none' FROM subscriptions b WHERE b.queue_id = u.id AND b.group_name = p_group)
      ORDER BY u.id;
    IF v_kind = 'unordered' THEN
        PERFORM group_lock(p_group, p_queues <> '{}');
        v_kinds := ARRAY(SELECT COALESCE((SELECT CASE WHEN b.key_order <> (p_kind = 'key') THEN b.kind ELSE '' END FROM subscriptions b
                                           WHERE b.queue_id = u.id AND b.group_name = p_group),
                                         (SELECT 'key' FROM queues q WHERE q.id = u.id AND q.key_order AND p_kind = 'unordered'), '')
                           FROM unnest(p_queues) WITH ORDINALITY u(id, i) ORDER BY u.i);
    END IF;
    IF ('' <> ANY (v_kinds)) IS NOT TRUE THEN  -- no subscription has another order
        v_kinds := subscriptions_add(p_queues, p_group, p_from, p_ago_ms, v_kind, p_slot, p_id, p_selection, p_popped => true, p_own_order => p_kind IS NOT NULL);
        UPDATE subscriptions b SET key_order = true  -- a pop may ask for more order than its queue's option
         WHERE p_kind = 'key' AND b.queue_id = ANY (p_queues) AND b.group_name = p_group AND b.kind = v_kind AND NOT b.key_order;
    END IF;
    v_kinds := ARRAY(SELECT CASE WHEN u.kind = 'unordered' AND (SELECT b.key_order FROM subscriptions b WHERE b.queue_id = u.id AND b.group_name = p_group)
                                 THEN 'key' ELSE u.kind END
                       FROM unnest(p_queues, v_kinds) WITH ORDINALITY u(id, kind, i) ORDER BY u.i);
    UPDATE subscriptions b SET protocol = 'http', own_order = b.own_order OR p_kind IS NOT NULL WHERE b.ctid = ANY (ARRAY(
        SELECT y.ctid FROM unnest(p_queues) u(id)
         CROSS JOIN LATERAL (SELECT x.ctid FROM subscriptions x WHERE x.queue_id = u.id AND x.group_name = p_group
                                AND (x.protocol <> 'http' OR p_kind IS NOT NULL AND NOT x.own_order)
                                FOR NO KEY UPDATE SKIP LOCKED) y
         WHERE (p_kind <> ANY (array_remove(v_kinds, ''))) IS NOT TRUE));
    RETURN v_kinds;
END
$$;
