-- job_state returns the state of one message for a group. started_jobs lists the states of begun messages. A message that the group
-- has yet to begin is waiting, and until is then the end of its partition's retry delay. Any other is dead if it has a dead
-- letter, whose id is letter, and finished if not. That includes a deleted message, and one from before the group's start.
-- deliveries is null for a finished message, and for a dead letter that 0.8.0 or an older release has stored.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot.
-- Indexes: dead_letters_place and the primary keys.
CREATE FUNCTION job_state(
    p_partition bigint, p_group text, p_offset bigint,
    OUT state text, OUT deliveries bigint, OUT failures integer, OUT last_error text, OUT until timestamptz, OUT letter bigint,
    OUT failed_at timestamptz
)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    SELECT j.state, j.deliveries, j.failures, j.last_error, j.until, j.failed_at INTO state, deliveries, failures, last_error, until, failed_at
      FROM started_jobs(p_partition, p_group, NULL, p_offset, 1) j WHERE j.record_offset = p_offset;
    IF FOUND THEN
        RETURN;
    END IF;
    IF job_unfinished(p_partition, p_group, p_offset) THEN
        SELECT 'waiting', COALESCE(delivery_count(c.cursor, p_offset), 0), 0, NULLIF(GREATEST(NULLIF((c.cursor).not_before, 'infinity'), now()), now())
          INTO state, deliveries, failures, until
          FROM (SELECT (SELECT x FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group) AS cursor OFFSET 0) c;
        RETURN;
    END IF;
    SELECT 'dead', l.deliveries, l.failures, l.reason, l.id, l.died_at
      INTO state, deliveries, failures, last_error, letter, failed_at
      FROM (SELECT x.* FROM dead_letters x WHERE x.partition_id = p_partition AND x.record_offset BETWEEN p_offset AND p_offset ORDER BY x.record_offset) l
     WHERE l.group_name = p_group AND l.replay IS NULL
     ORDER BY l.id DESC LIMIT 1;
    state := COALESCE(state, 'finished');
END
$$;
