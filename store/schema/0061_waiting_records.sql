-- Records that wait for their key, and held jobs of groups with record locks.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE share_retries IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE share_retries ALTER COLUMN due_at DROP NOT NULL;
ALTER TABLE share_retries ADD COLUMN key bigint;  -- as in share_ranges.keys, but null without one
-- The job has had its last failure, and due_at is null. Any other record without a due_at waits for its key.
ALTER TABLE share_retries ADD COLUMN held boolean NOT NULL DEFAULT false;
ALTER TABLE share_retries ADD COLUMN started boolean NOT NULL DEFAULT true;  -- false while it awaits its first delivery
CREATE INDEX share_retries_key ON share_retries (partition_id, group_name, key, record_offset) WHERE key IS NOT NULL;
-- Lists of jobs and metrics skip a key's backlog.
CREATE INDEX share_retries_started ON share_retries (partition_id, group_name, held, record_offset) WHERE started;
CREATE INDEX share_retries_held ON share_retries (held) WHERE held;
