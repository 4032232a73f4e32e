-- An abort releases the ids of its transaction, in the same commit.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE log_aborts IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE FUNCTION add_aborted_ids() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO aborted_ids (partition_id, producer_id, marker_offset, first_offset)
    VALUES (NEW.partition_id, NEW.producer_id, NEW.marker_offset, NEW.first_offset);
    RETURN NULL;
END
$$;

CREATE TRIGGER add_aborted_ids AFTER INSERT ON log_aborts FOR EACH ROW EXECUTE FUNCTION add_aborted_ids();
