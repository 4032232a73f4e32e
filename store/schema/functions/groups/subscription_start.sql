-- subscription_start returns the time from which a group gets messages in the queues that are new to it. That is p_since,
-- or the earlier time at which the group asked for the same selection, before its queues existed.
-- p_selection is the {queue, namespace, task} that the group pops from.
--
-- With p_remember, more of those queues may follow, so the time is stored until no pop has used it
-- for 7 days.
--
-- Locks: the selection's row of pending_subscriptions, then expired rows, skipped if locked.
-- Indexes: pending_subscriptions_pkey, pending_subscriptions_expiry.
CREATE FUNCTION subscription_start(p_group text, p_selection text[], p_since timestamptz, p_remember boolean) RETURNS timestamptz
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now   CONSTANT timestamptz := clock_timestamp();
    v_since timestamptz;
BEGIN
    IF NOT p_remember THEN
        RETURN LEAST(p_since, (SELECT w.since FROM pending_subscriptions w
                                WHERE w.group_name = p_group AND w.queue_name = p_selection[1] AND w.namespace = p_selection[2]
                                  AND w.task = p_selection[3] AND (w.expires_at <= v_now) IS NOT TRUE));
    END IF;
    INSERT INTO pending_subscriptions AS w (group_name, queue_name, namespace, task, since, renew_at, expires_at)
    VALUES (p_group, p_selection[1], p_selection[2], p_selection[3], p_since, v_now + interval '1 hour', v_now + interval '7 days 1 hour')
    ON CONFLICT (group_name, queue_name, namespace, task) DO UPDATE
       SET since = LEAST(EXCLUDED.since, CASE WHEN w.expires_at > v_now THEN w.since END), renew_at = EXCLUDED.renew_at, expires_at = EXCLUDED.expires_at
    RETURNING w.since INTO v_since;
    DELETE FROM pending_subscriptions w WHERE w.ctid = ANY (ARRAY(
        SELECT x.ctid FROM pending_subscriptions x WHERE x.expires_at <= v_now ORDER BY x.expires_at LIMIT 100 FOR UPDATE SKIP LOCKED));
    RETURN v_since;
END
$$;
