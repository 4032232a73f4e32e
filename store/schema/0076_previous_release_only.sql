-- Drops what only served the brokers of 0.5.0 and older, which can no longer run.

-- Records a change that can give a group work without an append.
CREATE OR REPLACE FUNCTION record_unfinished() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO unfinished_partitions (queue_id, group_name, due_at, partition_id, xact)
    SELECT p.queue_id, COALESCE(NEW.group_name, OLD.group_name), '-infinity', p.id, pg_current_xact_id()::text::bigint
      FROM log_partitions p
     WHERE p.id = COALESCE(NEW.partition_id, OLD.partition_id) AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id)
        ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

DROP FUNCTION abandon_checkpoints;
DROP TYPE append_row;
DROP TRIGGER invalidate_slot_records ON group_slots;
DROP FUNCTION invalidate_slot_records;
DROP TRIGGER skip_owner_without_address ON group_slots;
DROP FUNCTION skip_owner_without_address;
