-- An engine without an address gets no coordinator slot while a broker with one is alive.
-- Brokers follow this rule themselves. The trigger enforces it for older releases, which share
-- the slots among all rows of brokers.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE group_slots IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- The conditions are those of BrokerRow.HasAddress and BrokerDeadAfter.
CREATE FUNCTION skip_owner_without_address() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF (SELECT bool_or(b.instance = NEW.owner AND NOT a.has_address)
           AND bool_or(a.has_address AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) < 5)
          FROM brokers b,
               LATERAL (SELECT b.host <> '' OR b.port <> 0
                            OR EXISTS (SELECT FROM unnest(b.functions) f WHERE f LIKE 'listener=%' AND f <> 'listener=NONE=:0')) a(has_address))
    THEN
        RETURN NULL;
    END IF;
    RETURN NEW;
END
$$;

CREATE TRIGGER skip_owner_without_address BEFORE UPDATE OF owner ON group_slots
    FOR EACH ROW WHEN (NEW.owner IS NOT NULL)
    EXECUTE FUNCTION skip_owner_without_address();
