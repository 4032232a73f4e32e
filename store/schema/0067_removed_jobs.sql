-- Jobs that retention or a purge has deleted before a group finished them.

-- A row covers the offsets from first_offset to below next_offset. It lasts as long as one of their ids.
CREATE TABLE log_removals (
    partition_id bigint NOT NULL,
    next_offset  bigint NOT NULL,
    first_offset bigint NOT NULL,
    outcome      text NOT NULL,  -- expired or purged
    groups       text[] NOT NULL,  -- any other group had finished none of the offsets
    unfinished   int8multirange[] NOT NULL,  -- for each of groups
    PRIMARY KEY (partition_id, next_offset)
);

-- Writers hold the queue's retention lock. They also delete the old rows of all queues.
CREATE TABLE expired_jobs (
    minute     timestamptz NOT NULL,
    queue_id   bigint NOT NULL,
    group_name text COLLATE "C" NOT NULL,
    jobs       bigint NOT NULL,
    PRIMARY KEY (minute, queue_id, group_name)
);

-- A job cannot be found once its message and its id are deleted, unless it is being replayed.
CREATE OR REPLACE FUNCTION delete_old_outcomes() RETURNS trigger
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
    DELETE FROM log_removals r WHERE r.partition_id = OLD.id AND r.next_offset <= v_before;
    RETURN NULL;
END
$$;
