-- Jobs that have ended otherwise than by completion.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE log_partitions IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE TABLE job_outcomes (
    partition_id  bigint NOT NULL,
    group_name    text COLLATE "C" NOT NULL,
    record_offset bigint NOT NULL,
    outcome       text NOT NULL,  -- canceled, replayed or discarded
    PRIMARY KEY (partition_id, record_offset, group_name)
);

-- In a queue with dedup_until_completed, the jobs that were replayed for an id. Such a job need not be the
-- id's latest message, and an appended copy has another id. A row counts only while its job is unfinished.
CREATE TABLE replayed_ids (
    partition_id  bigint NOT NULL,
    group_name    text COLLATE "C" NOT NULL,
    record_offset bigint NOT NULL,
    hash          uuid NOT NULL,
    PRIMARY KEY (partition_id, record_offset, group_name, hash)
);
CREATE INDEX replayed_ids_hash ON replayed_ids (hash);

-- A job cannot be found once its message and its id are deleted, unless it is being replayed.
CREATE FUNCTION delete_old_outcomes() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_before CONSTANT bigint := COALESCE(LEAST(NEW.start_offset, NEW.txns_start), 9223372036854775807);
    v_rows   CONSTANT integer := CASE WHEN TG_OP = 'UPDATE' THEN 10000 END;  -- appends wait for it
BEGIN
    DELETE FROM job_outcomes o WHERE o.ctid = ANY (ARRAY(
        SELECT x.ctid FROM job_outcomes x WHERE x.partition_id = OLD.id AND x.record_offset < v_before
         ORDER BY x.record_offset LIMIT v_rows FOR UPDATE SKIP LOCKED));
    DELETE FROM replayed_ids r WHERE r.ctid = ANY (ARRAY(
        SELECT x.ctid FROM replayed_ids x
         WHERE x.partition_id = OLD.id AND x.record_offset < v_before
           AND (SELECT true FROM dead_letters l
                 WHERE TG_OP = 'UPDATE' AND l.partition_id = x.partition_id AND l.group_name = x.group_name AND l.replay = 'pending'
                   AND l.record_offset BETWEEN x.record_offset AND x.record_offset ORDER BY l.record_offset LIMIT 1) IS NULL
         ORDER BY x.record_offset LIMIT v_rows FOR UPDATE SKIP LOCKED));
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_old_outcomes AFTER DELETE OR UPDATE OF start_offset, txns_start ON log_partitions
    FOR EACH ROW EXECUTE FUNCTION delete_old_outcomes();

-- An ordered group's retry delay ends when its jobs are deleted.
CREATE FUNCTION end_deleted_delays() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE cursors c SET not_before = clock_timestamp() WHERE c.ctid = ANY (ARRAY(
        SELECT x.ctid FROM cursors x
         WHERE x.partition_id = NEW.id AND x.not_before > now() AND x.next_offset < NEW.start_offset
           AND (SELECT true FROM retries r WHERE r.partition_id = x.partition_id AND r.group_name = x.group_name AND r.record_offset >= NEW.start_offset LIMIT 1) IS NULL
           FOR NO KEY UPDATE SKIP LOCKED));
    RETURN NULL;
END
$$;

CREATE TRIGGER end_deleted_delays AFTER UPDATE OF start_offset ON log_partitions
    FOR EACH ROW WHEN (NEW.start_offset > OLD.start_offset) EXECUTE FUNCTION end_deleted_delays();

-- A group that is moved or deleted runs the jobs from its new offset on again.
CREATE FUNCTION delete_reset_outcomes() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM job_outcomes o
     WHERE o.partition_id = OLD.partition_id AND o.record_offset >= COALESCE(NEW.next_offset, 0) AND o.group_name = OLD.group_name;
    IF TG_OP = 'DELETE' THEN
        DELETE FROM replayed_ids r WHERE r.partition_id = OLD.partition_id AND r.group_name = OLD.group_name;
    END IF;
    RETURN NULL;
END
$$;
