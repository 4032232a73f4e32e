-- What follows from a commit or a seek. Claims and acks do not set the column metadata, so they pay nothing.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE cursors IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE TRIGGER delete_outcomes_on_move AFTER UPDATE OF metadata ON cursors
    FOR EACH ROW WHEN (NEW.next_offset < OLD.next_offset OR OLD.acked <> '{}') EXECUTE FUNCTION delete_reset_outcomes();
CREATE TRIGGER delete_outcomes_on_delete AFTER DELETE ON cursors FOR EACH ROW EXECUTE FUNCTION delete_reset_outcomes();

-- A commit decides the protocol only for a group that has none. Kafka's tools move any group with the same request.
CREATE FUNCTION set_kafka_protocol() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE subscriptions b SET protocol = 'kafka' WHERE b.ctid = (
        SELECT x.ctid FROM subscriptions x
         WHERE x.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = NEW.partition_id) AND x.group_name = NEW.group_name
           AND x.protocol = 'none' FOR NO KEY UPDATE SKIP LOCKED);
    RETURN NULL;
END
$$;

CREATE TRIGGER set_protocol_on_first_commit AFTER INSERT ON cursors FOR EACH ROW WHEN (NEW.kafka) EXECUTE FUNCTION set_kafka_protocol();
CREATE TRIGGER set_protocol_on_commit AFTER UPDATE OF metadata ON cursors
    FOR EACH ROW WHEN (NEW.kafka > OLD.kafka) EXECUTE FUNCTION set_kafka_protocol();
