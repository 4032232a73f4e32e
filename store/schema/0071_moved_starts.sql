-- A group that moves back runs the jobs that it had skipped.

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

-- A group that is moved or deleted runs the jobs from its new offset on again, including those that it had skipped.
CREATE OR REPLACE FUNCTION delete_reset_outcomes() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM job_outcomes o
     WHERE o.partition_id = OLD.partition_id AND o.record_offset >= COALESCE(NEW.next_offset, 0) AND o.group_name = OLD.group_name;
    IF TG_OP = 'DELETE' THEN
        DELETE FROM replayed_ids r WHERE r.partition_id = OLD.partition_id AND r.group_name = OLD.group_name;
        DELETE FROM group_skips k WHERE k.partition_id = OLD.partition_id AND k.group_name = OLD.group_name;
        RETURN NULL;
    END IF;
    -- If the message at the new offset is or may become older than the subscription, the subscription's time no longer tells the start.
    INSERT INTO group_skips AS k (group_name, partition_id, start_offset)
    SELECT NEW.group_name, NEW.partition_id, NEW.next_offset FROM subscriptions b
     WHERE b.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = NEW.partition_id) AND b.group_name = NEW.group_name
       AND CASE WHEN b.created_at > '-infinity' THEN b.created_at >= COALESCE((
               SELECT COALESCE(merged_time_at(s.merged_offsets, s.merged_times, NEW.next_offset), s.created_at) FROM log_segments s
                WHERE s.partition_id = NEW.partition_id AND s.end_offset >= NEW.next_offset ORDER BY s.end_offset LIMIT 1), clock_timestamp()) END
        ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = EXCLUDED.start_offset WHERE k.start_offset IS NULL;
    UPDATE group_skips k SET start_offset = CASE WHEN k.start_offset > NEW.next_offset THEN NEW.next_offset ELSE k.start_offset END,
                             passed = k.passed * int8multirange(int8range(NULL, NEW.next_offset)), placed = false
     WHERE k.partition_id = NEW.partition_id AND k.group_name = NEW.group_name AND (k.placed OR GREATEST(k.start_offset, upper(k.passed)) > NEW.next_offset);
    RETURN NULL;
END
$$;

-- A claim creates its cursor where the subscription has already placed the group, and sets delivery_as_of.
CREATE TRIGGER delete_outcomes_on_first_move AFTER INSERT ON cursors
    FOR EACH ROW WHEN (NEW.delivery_as_of IS NULL)
    EXECUTE FUNCTION delete_reset_outcomes();
