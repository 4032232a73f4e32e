-- The jobs that a group has passed without running them.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE log_removals IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Read it through group_start and skipped_offsets. A row exists only beside the group's cursor or record locks,
-- whose lock guards it.
CREATE TABLE group_skips (
    group_name   text COLLATE "C" NOT NULL,
    partition_id bigint NOT NULL,
    start_offset bigint,  -- where the group started; null if the time of its subscription tells
    passed       int8multirange NOT NULL DEFAULT '{}',  -- the unfinished offsets that its later seeks have passed
    placed       boolean NOT NULL DEFAULT false,  -- it was put at start_offset before its first job; see group_has_consumed
    PRIMARY KEY (group_name, partition_id)
);

-- For each of groups, the offsets that it had skipped. Null in the rows of release 0.6.0.
ALTER TABLE log_removals ADD COLUMN skipped int8multirange[];
