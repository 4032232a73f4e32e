-- subscribe_2 subscribes an HTTP group to the queues that are new to it, and returns its kind
-- in each queue. It starts with the messages stored after p_from, or p_ago_ms before now, or
-- with all. A null p_kind accepts ordered and unordered subscriptions, and creates ordered ones.
--
-- If the group has another kind in any of the queues, nothing is stored, and its kind in the
-- new queues is empty.
--
-- Locks: the group's advisory lock, exclusive for 'unordered' to keep offset commits out; then
-- subscriptions in ascending queue. Indexes: subscriptions_pkey, share_groups_pkey.
CREATE FUNCTION subscribe_2(p_queues bigint[], p_group text, p_from timestamptz, p_ago_ms bigint, p_kind text) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_since   CONSTANT timestamptz := COALESCE(p_from, clock_timestamp() - p_ago_ms * interval '1 millisecond', '-infinity');
    v_ordered bigint[];
    v_kinds   text[];
BEGIN
    PERFORM group_lock_1(p_group, p_kind IS NOT DISTINCT FROM 'unordered');
    IF EXISTS (SELECT FROM share_groups g WHERE g.group_name = p_group) THEN
        RETURN array_fill('share'::text, ARRAY[cardinality(p_queues)]);
    END IF;
    v_ordered := CASE WHEN p_kind = 'unordered' THEN offset_queues_1(p_group) END;
    v_kinds := ARRAY(SELECT COALESCE((SELECT b.kind FROM subscriptions b WHERE b.queue_id = u.id AND b.group_name = p_group),
                                     CASE WHEN u.id = ANY (v_ordered) THEN 'ordered' ELSE '' END)
                       FROM unnest(p_queues) WITH ORDINALITY u(id, i) ORDER BY u.i);
    IF p_kind <> ANY (array_remove(v_kinds, '')) THEN
        RETURN v_kinds;
    END IF;
    INSERT INTO subscriptions (queue_id, group_name, created_at, kind)
    SELECT u.id, p_group, v_since, COALESCE(p_kind, 'ordered') FROM unnest(p_queues) u(id) ORDER BY u.id
    ON CONFLICT DO NOTHING;
    RETURN array_replace(v_kinds, '', COALESCE(p_kind, 'ordered'));
END
$$;
