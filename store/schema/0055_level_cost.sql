-- Readers of a checkpoint skip the dead rows that an old snapshot keeps.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE group_checkpoints IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- The group's rows of unfinished_partitions are due at -infinity, or at this time or later. See checkpoint_advance_2.
ALTER TABLE group_checkpoints ADD COLUMN rows_from timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE group_checkpoints ADD COLUMN deleted_rows bigint NOT NULL DEFAULT 0;  -- since rows_from last moved
