-- Held jobs of ordered groups.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE retries IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- It counts only while not_before of the cursor is infinity, so a Kafka commit ends a hold without knowing about it.
ALTER TABLE retries ADD COLUMN held boolean NOT NULL DEFAULT false;

-- An ordered group's retry delay or hold ends when its jobs are deleted.
CREATE OR REPLACE FUNCTION end_deleted_delays() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE cursors c SET not_before = clock_timestamp() WHERE c.ctid = ANY (ARRAY(
        SELECT x.ctid FROM cursors x
         WHERE x.partition_id = NEW.id AND x.not_before > now() AND x.next_offset < NEW.start_offset
           AND (SELECT true FROM retries r WHERE r.partition_id = x.partition_id AND r.group_name = x.group_name AND r.record_offset >= NEW.start_offset
                   AND (r.held OR x.not_before < 'infinity') LIMIT 1) IS NULL
           FOR NO KEY UPDATE SKIP LOCKED));
    RETURN NULL;
END
$$;
