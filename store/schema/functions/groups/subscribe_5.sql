-- subscribe_5 is subscribe_4 for a pop. Unless it refuses the kind, the group's protocol in the queues becomes http.
--
-- Locks: those of subscribe_4, then subscriptions, skipped if locked; the next pop calls again. Index: subscriptions_pkey.
CREATE FUNCTION subscribe_5(
    p_queues bigint[], p_group text, p_from timestamptz, p_ago_ms bigint, p_kind text, p_slot integer, p_id bytea,
    p_selection text[]
) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_kinds CONSTANT text[] := subscribe_4(p_queues, p_group, p_from, p_ago_ms, p_kind, p_slot, p_id, p_selection);
BEGIN
    UPDATE subscriptions b SET protocol = 'http' WHERE b.ctid = ANY (ARRAY(
        SELECT y.ctid FROM unnest(p_queues) u(id)
         CROSS JOIN LATERAL (SELECT x.ctid FROM subscriptions x WHERE x.queue_id = u.id AND x.group_name = p_group AND x.protocol <> 'http'
                                FOR NO KEY UPDATE SKIP LOCKED) y
         WHERE (p_kind <> ANY (array_remove(v_kinds, ''))) IS NOT TRUE));
    RETURN v_kinds;
END
$$;
