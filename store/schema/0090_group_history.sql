-- What a group has really run: which jobs Kafka commits and compaction have passed, and which receipts are its own.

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

-- A row exists only beside the group's cursor or record locks.
CREATE TABLE outcome_ranges (
    partition_id bigint NOT NULL,
    group_name   text COLLATE "C" NOT NULL,
    -- The offsets that Kafka commits have passed, without an upper end while the cursor's last change is such a commit.
    -- If this is null or the row is missing, they have passed all offsets in that case, and otherwise none.
    committed    int8multirange,
    finished     int8multirange NOT NULL DEFAULT '{}',  -- the offsets that the group had finished when compaction first reached them
    checked_to   bigint NOT NULL DEFAULT 0,  -- compaction may have removed messages below it
    PRIMARY KEY (partition_id, group_name)
);

-- Keeps outcome_ranges true when a cursor changes between Kafka and HTTP, and when a group is moved back, converted or deleted.
CREATE FUNCTION update_outcome_ranges() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_all       CONSTANT int8multirange := '{[0,)}';
    v_kept      CONSTANT int8multirange := int8multirange(int8range(NULL, LEAST(OLD.next_offset, NEW.next_offset)));
    v_before    int8multirange := '{}';  -- committed, if nothing is stored
    v_after     int8multirange := '{}';  -- the same after the change
    v_acked     int8multirange;
    v_committed int8multirange;
BEGIN
    IF TG_OP = 'DELETE' AND NOT EXISTS (SELECT FROM cursors c WHERE c.partition_id = OLD.partition_id AND c.group_name = OLD.group_name)
       AND NOT EXISTS (SELECT FROM share_progress s WHERE s.partition_id = OLD.partition_id AND s.group_name = OLD.group_name) THEN
        DELETE FROM outcome_ranges r WHERE r.partition_id = OLD.partition_id AND r.group_name = OLD.group_name;
        RETURN NULL;
    END IF;
    IF TG_TABLE_NAME = 'cursors' THEN
        v_before := CASE WHEN OLD.kafka THEN c_all ELSE '{}' END;
        v_after := CASE WHEN NEW.kafka THEN c_all ELSE '{}' END;
        v_acked := (SELECT range_agg(int8range(o, o + 1)) FROM unnest(OLD.acked) o WHERE o < NEW.next_offset);
    END IF;
    SELECT r.committed INTO v_committed FROM outcome_ranges r WHERE r.partition_id = OLD.partition_id AND r.group_name = OLD.group_name;
    v_committed := COALESCE(v_committed, v_before) * v_kept + (v_after - v_kept - COALESCE(v_acked, '{}'));
    IF FOUND OR v_committed <> v_after THEN
        INSERT INTO outcome_ranges AS r (partition_id, group_name, committed) VALUES (OLD.partition_id, OLD.group_name, v_committed)
            ON CONFLICT (partition_id, group_name) DO UPDATE
           SET committed = EXCLUDED.committed, finished = r.finished * int8multirange(int8range(NULL, NEW.next_offset));
    END IF;
    RETURN NULL;
END
$$;

-- A transaction can commit a receipt after its group was deleted. A group that has just got its state in a partition has
-- leased nothing there, so no receipt is its own. A conversion still has the other kind of state, and keeps the receipts.
CREATE FUNCTION void_earlier_receipts() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF current_setting('application_name') LIKE 'queen/%'  -- and not a restore
       AND (SELECT true FROM job_receipts r WHERE r.partition_id = NEW.partition_id AND r.group_name = NEW.group_name ORDER BY r.record_offset DESC LIMIT 1) THEN
        PERFORM receipts_void(NEW.partition_id, NEW.group_name, 0)
          WHERE NOT (EXISTS (SELECT FROM cursors c WHERE c.partition_id = NEW.partition_id AND c.group_name = NEW.group_name)
                     AND EXISTS (SELECT FROM share_partitions s WHERE s.partition_id = NEW.partition_id AND s.group_name = NEW.group_name));
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER update_outcome_ranges_on_move AFTER UPDATE OF kafka ON cursors
    FOR EACH ROW WHEN (NEW.kafka <> OLD.kafka OR NEW.next_offset < OLD.next_offset)
    EXECUTE FUNCTION update_outcome_ranges();
CREATE TRIGGER update_outcome_ranges_on_delete AFTER DELETE ON cursors
    FOR EACH ROW EXECUTE FUNCTION update_outcome_ranges();
CREATE TRIGGER void_earlier_receipts AFTER INSERT ON cursors
    FOR EACH ROW EXECUTE FUNCTION void_earlier_receipts();
