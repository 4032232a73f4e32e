-- Which groups keep order by key.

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

-- Only for a group with record locks. It changes only under all of them, while they have no unfinished record.
ALTER TABLE subscriptions ADD COLUMN key_order boolean NOT NULL DEFAULT false;
CREATE INDEX subscriptions_key_order ON subscriptions (queue_id, group_name) WHERE key_order;

-- A new share group's order is in its configs, and a new HTTP group's in the options of its queue.
CREATE FUNCTION set_default_order() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    NEW.key_order := CASE NEW.kind
        WHEN 'share' THEN (SELECT c.configs ->> 'queen.order' = 'key' FROM group_configs c WHERE c.group_name = NEW.group_name)
        ELSE (SELECT q.key_order FROM queues q WHERE q.id = NEW.queue_id) END IS TRUE;
    RETURN NEW;
END
$$;

CREATE TRIGGER set_default_order BEFORE INSERT ON subscriptions
    FOR EACH ROW WHEN (NEW.kind <> 'ordered') EXECUTE FUNCTION set_default_order();
