-- cursor_failures_save is a step of ack_apply. It stores the failures and holds of cursor_verdicts, and deletes those of
-- finished messages. It returns the cursor, which waits until infinity while it has a held message.
--
-- Locks: the cursor's rows in retries. The caller holds the cursor's lock. Index: retries_pkey.
CREATE FUNCTION cursor_failures_save(c cursors, p_failures jsonb) RETURNS cursors
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF p_failures @> '[{"held": true}]' AND c.not_before IS DISTINCT FROM 'infinity' THEN
        UPDATE retries r SET held = false  -- left by a hold that a Kafka commit has ended
         WHERE r.partition_id = c.partition_id AND r.group_name = c.group_name AND r.held;
    END IF;
    IF p_failures IS NOT NULL THEN
        INSERT INTO retries AS r (partition_id, group_name, record_offset, failures, last_error, held, failed_at)
        SELECT c.partition_id, c.group_name, f.*, clock_timestamp()
          FROM jsonb_to_recordset(p_failures) f("offset" bigint, failures integer, error text, held boolean)
            ON CONFLICT (partition_id, group_name, record_offset) DO UPDATE
           SET failures = EXCLUDED.failures, last_error = EXCLUDED.last_error, held = r.held OR EXCLUDED.held, failed_at = EXCLUDED.failed_at;
    END IF;
    DELETE FROM retries r
     WHERE r.partition_id = c.partition_id AND r.group_name = c.group_name
       AND (r.record_offset < c.next_offset OR r.record_offset = c.acked[width_bucket(r.record_offset, c.acked)]);
    SELECT count(*) INTO c.failing FROM retries r WHERE r.partition_id = c.partition_id AND r.group_name = c.group_name;
    IF p_failures @> '[{"held": true}]' OR c.not_before = 'infinity' THEN
        c.not_before := CASE WHEN cursor_held(c.partition_id, c.group_name) <> '{}' THEN 'infinity' ELSE NULLIF(c.not_before, 'infinity') END;
    END IF;
    RETURN c;
END
$$;
