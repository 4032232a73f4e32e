-- Ids in Kafka transactions, which need feature level 5.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE log_txns IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- A copy of log_aborts that lasts as long as the ids. Removing the ids instead would make the time
-- of an abort grow with its transaction.
CREATE TABLE aborted_ids (
    partition_id  bigint NOT NULL,
    producer_id   bigint NOT NULL,
    marker_offset bigint NOT NULL,
    first_offset  bigint NOT NULL,
    PRIMARY KEY (partition_id, producer_id, marker_offset)
);
CREATE INDEX aborted_ids_marker ON aborted_ids (partition_id, marker_offset);

-- The open transactions whose batch had to wait for an id of another. A row changes under its
-- partition's lock, and is deleted when the transaction ends.
CREATE TABLE transaction_waits (
    queue_id       bigint NOT NULL,
    partition_id   bigint NOT NULL,
    producer_id    bigint NOT NULL,
    serial         bigint NOT NULL,
    started_at     timestamptz NOT NULL,
    hashes         uuid[]   NOT NULL,  -- all ids that it has waited for
    -- The transactions that its latest attempt waited for.
    holders        bigint[] NOT NULL,
    holder_serials bigint[] NOT NULL,
    PRIMARY KEY (queue_id, partition_id, producer_id)
);
CREATE INDEX transaction_waits_producer ON transaction_waits (producer_id, serial);

-- append_row with the columns that append_4 also writes.
CREATE TYPE append_row_2 AS (
    partition_id  bigint,
    end_offset    bigint,
    base_offset   bigint,
    created_at    timestamptz,
    max_timestamp bigint,
    total_size    bigint,
    id_hi         bigint,
    id_lo         bigint,
    records       integer,
    size          integer,
    data_from     integer,
    data_bytes    integer,
    header        bytea,
    cut_data      bytea,
    hashes        uuid[],
    ttls          bigint[],
    part_verdicts smallint[],
    part_offsets  bigint[],
    open_from     bigint,
    last_abort    bigint,
    queue_id      bigint,
    txn_offsets   bigint[],
    txn_producers bigint[]
);

-- Null unless the row may have ids of a transaction. Then both have an element for each part with
-- records: its first offset, and its producer, or -1 if it is not transactional.
ALTER TABLE log_txns
    ADD COLUMN txn_offsets   bigint[],
    ADD COLUMN txn_producers bigint[];
ALTER TABLE log_txns ALTER COLUMN txn_offsets SET STATISTICS 0, ALTER COLUMN txn_producers SET STATISTICS 0;

-- Rows are purged in offset order, so the transaction's ids are deleted no later than its marker.
CREATE FUNCTION delete_aborted_ids() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM aborted_ids a WHERE a.partition_id = OLD.partition_id AND a.marker_offset = OLD.end_offset;
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_aborted_ids AFTER DELETE ON log_txns
    FOR EACH ROW WHEN (OLD.last_abort = OLD.end_offset) EXECUTE FUNCTION delete_aborted_ids();
