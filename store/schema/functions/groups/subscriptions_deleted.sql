-- subscriptions_deleted completes the deletion of a group from queue p_queue, or from all queues if that
-- is null. p_subscribed lists the queues whose subscriptions were deleted. It deletes the group's
-- pending_subscriptions in that scope and returns their number. A row that selects by labels stays
-- for the other queues.
--
-- It records the deletion for as long as an earlier request for new messages can be used: longer than
-- a pop waits, or than a remaining row of pending_subscriptions lasts without a pop.
--
-- Locks: the group's rows of pending_subscriptions and deleted_subscriptions, then expired rows and
-- those of lease_limits and start_rates, skipped if locked. The caller holds the group's lock.
-- Indexes: deleted_subscriptions_expiry and the primary keys.
CREATE FUNCTION subscriptions_deleted(p_group text, p_queue bigint, p_subscribed bigint[]) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_until timestamptz;
    v_n     integer;
BEGIN
    DELETE FROM pending_subscriptions w
     WHERE w.group_name = p_group AND (p_queue IS NULL OR w.queue_name = (SELECT q.name FROM queues q WHERE q.id = p_queue));
    GET DIAGNOSTICS v_n = ROW_COUNT;
    SELECT GREATEST(v_now, max(w.expires_at)) + interval '1 hour' INTO v_until
      FROM (SELECT x.expires_at FROM pending_subscriptions x WHERE x.group_name = p_group AND x.queue_name = '' OFFSET 0) w;
    INSERT INTO deleted_subscriptions (group_name, queue_id, deleted_at, expires_at)
    SELECT p_group, u.id, v_now, v_until FROM unnest(p_subscribed) u(id)
    ON CONFLICT (group_name, queue_id) DO UPDATE SET deleted_at = EXCLUDED.deleted_at, expires_at = EXCLUDED.expires_at;
    DELETE FROM deleted_subscriptions d WHERE d.ctid = ANY (ARRAY(
        SELECT x.ctid FROM deleted_subscriptions x WHERE x.expires_at <= v_now
         ORDER BY x.expires_at LIMIT cardinality(p_subscribed) + 100 FOR UPDATE SKIP LOCKED));
    DELETE FROM lease_limits l WHERE l.ctid = ANY (ARRAY(
        SELECT y.ctid FROM unnest(p_subscribed) u(id)
         CROSS JOIN LATERAL (SELECT x.ctid FROM lease_limits x WHERE x.queue_id = u.id AND x.group_name = p_group FOR UPDATE SKIP LOCKED) y));
    DELETE FROM start_rates r WHERE r.ctid = ANY (ARRAY(
        SELECT y.ctid FROM unnest(p_subscribed) u(id)
         CROSS JOIN LATERAL (SELECT x.ctid FROM start_rates x WHERE x.queue_id = u.id AND x.group_name = p_group FOR UPDATE SKIP LOCKED) y));
    RETURN v_n;
END
$$;
