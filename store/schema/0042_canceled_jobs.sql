-- Canceled jobs, which need feature level 5.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE share_progress IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- The messages that were canceled while a consumer held them. Its later ack is refused without
-- affecting its other messages. A row is deleted by that ack, or by another cancellation a day later.
CREATE TABLE canceled_deliveries (
    holder        text COLLATE "C" NOT NULL,  -- a lease id, or the id of a share group's member
    partition_id  bigint NOT NULL,
    group_name    text COLLATE "C" NOT NULL,
    record_offset bigint NOT NULL,
    message_id    bytea NOT NULL,             -- by which an ack names it
    canceled_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (holder, partition_id, group_name, record_offset)
);
CREATE INDEX canceled_deliveries_expiry ON canceled_deliveries (canceled_at);

ALTER TABLE share_progress
    -- The ascending offsets above next_offset that were canceled, or null. They count only while
    -- skipped_for equals reset_id, so a reset drops them without knowing about them.
    ADD COLUMN skipped     bigint[],
    ADD COLUMN skipped_for uuid;
