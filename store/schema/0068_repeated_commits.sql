-- Kafka commits that repeat the stored offsets leave their cursors alone.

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

-- A commit set is a hash of a commit's group and partitions. A cursor's last commit is the later of its
-- committed_at and the repeated_at of its set. A row does no harm after its cursors are gone, and groups_seen deletes it.
CREATE TABLE repeated_commits (
    commit_set  bigint PRIMARY KEY,
    repeated_at timestamptz NOT NULL
) WITH (fillfactor = 50);

ALTER TABLE cursors ADD COLUMN commit_set bigint;  -- a set that contains this cursor; see repeated_commits
