-- txns_purge deletes expired bookkeeping of a partition, at most p_rows of each kind:
--   log_txns rows older than the dedup window, the completed retention and p_keep seconds,
--     up to about p_bytes of ids. The newest row stays, because it holds the next offset.
--     txns_start rises with them;
--   producer states unused for p_producers seconds, unless their transaction is open;
--   sorted runs wholly below txns_start.
-- It returns the number deleted of the first two kinds, and whether there may be more.
--
-- Locks: the partition, so that no row is deleted that an append is about to search.
-- Indexes: log_txns_pkey, producers_pkey, transaction_partitions_open, log_run_blocks_pkey.
CREATE FUNCTION txns_purge(p_partition bigint, p_rows integer, p_bytes bigint, p_keep integer, p_producers integer,
    OUT deleted integer, OUT more boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue  bigint;
    v_keep   integer;
    v_now    timestamptz;
    v_newest bigint;
    v_to     bigint;
    v_rows   bigint;
    v_bytes  bigint;
    v_block  integer;
    v_n      integer;
    v_open   bigint[];
BEGIN
    SELECT queue_id INTO v_queue FROM log_partitions WHERE id = p_partition FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    SELECT GREATEST(q.dedup_window_seconds, q.completed_retention_seconds, p_keep) INTO v_keep
      FROM queues q WHERE q.id = v_queue;
    SELECT end_offset INTO v_newest FROM log_txns
     WHERE partition_id = p_partition ORDER BY end_offset DESC LIMIT 1;
    SELECT max(x.end_offset), count(*), sum(x.size) INTO v_to, v_rows, v_bytes
      FROM (SELECT y.*, sum(y.size) OVER (ORDER BY y.end_offset) - y.size AS before
              FROM (SELECT end_offset, created_at, pg_column_size(hashes) AS size FROM log_txns
                     WHERE partition_id = p_partition AND end_offset < v_newest
                     ORDER BY end_offset LIMIT p_rows) y) x
     WHERE x.before < p_bytes AND x.created_at < v_now - make_interval(secs => v_keep);
    IF v_to IS NOT NULL THEN
        UPDATE log_partitions SET txns_start = v_to + 1 WHERE id = p_partition;
    END IF;
    DELETE FROM log_txns WHERE partition_id = p_partition AND end_offset <= v_to;
    GET DIAGNOSTICS deleted = ROW_COUNT;
    more := v_rows = p_rows OR COALESCE(v_bytes >= p_bytes, false);
    v_open := ARRAY(SELECT producer_id FROM transaction_partitions WHERE partition_id = p_partition AND first_offset IS NOT NULL);
    SELECT max(x.producer_id), count(*) INTO v_to, v_rows
      FROM (SELECT producer_id FROM producers
             WHERE partition_id = p_partition AND updated_at < v_now - make_interval(secs => p_producers) AND producer_id <> ALL (v_open)
             ORDER BY producer_id LIMIT p_rows) x;
    DELETE FROM producers
     WHERE partition_id = p_partition AND producer_id <= v_to
       AND updated_at < v_now - make_interval(secs => p_producers) AND producer_id <> ALL (v_open);
    GET DIAGNOSTICS v_n = ROW_COUNT;
    deleted := deleted + v_n;
    more := more OR v_rows = p_rows;
    SELECT txns_start INTO v_to FROM log_partitions WHERE id = p_partition;
    SELECT x.last_offset, x.block INTO v_rows, v_block FROM log_run_blocks x
     WHERE x.partition_id = p_partition AND x.last_offset < v_to
     ORDER BY x.last_offset, x.block OFFSET p_rows - 1 LIMIT 1;
    IF FOUND THEN
        more := true;
        DELETE FROM log_run_blocks WHERE partition_id = p_partition AND (last_offset, block) <= (v_rows, v_block);
    ELSE
        DELETE FROM log_run_blocks WHERE partition_id = p_partition AND last_offset < v_to;
        DELETE FROM log_runs WHERE partition_id = p_partition AND last_offset < v_to;
    END IF;
END
$$;
