-- Ids that are unique in a whole queue, and ids that count until their message is completed. Both need
-- feature level 5. A header source on a compacted topic does not, because older brokers enforce it.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE queues IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Where each id of a queue with dedup_queue_wide was last written. A row only points into log_txns,
-- which decides whether the id counts. The row of a refused or aborted write is therefore harmless.
-- Its lock orders the writes of the id.
CREATE TABLE dedup_index (
    queue_id      bigint NOT NULL,
    hash          uuid   NOT NULL,
    partition_id  bigint NOT NULL,
    record_offset bigint NOT NULL,
    stored_at     timestamptz NOT NULL,  -- as created_at in log_txns
    PRIMARY KEY (queue_id, hash)
) WITH (autovacuum_vacuum_scale_factor = 0.1, autovacuum_vacuum_cost_delay = 0);
-- The ids of one append share an entry, so this index is small.
CREATE INDEX dedup_index_expiry ON dedup_index (queue_id, stored_at);

-- A stored message with the id at a position (from 1) of a segment that append_4 was given.
CREATE TYPE dedup_original AS (
    segment       integer,
    position      integer,
    partition_id  bigint,
    record_offset bigint,
    id_hi         bigint,
    id_lo         bigint,
    holder        bigint  -- its producer, while its transaction is open
);

ALTER TABLE queues
    ADD COLUMN dedup_queue_wide      boolean NOT NULL DEFAULT false,
    ADD COLUMN dedup_until_completed boolean NOT NULL DEFAULT false,
    DROP CONSTRAINT queues_source_or_compact,
    ADD CONSTRAINT queues_source_or_compact CHECK (dedup_source <> 'key' OR NOT cleanup_compact);
