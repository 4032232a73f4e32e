-- Paused groups, which need feature level 5.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE subscriptions IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE subscriptions ADD COLUMN paused_at timestamptz;  -- while it is set, the group gets no new lease in the queue
CREATE INDEX subscriptions_paused ON subscriptions (queue_id, group_name) WHERE paused_at IS NOT NULL;
