-- txn_end_markers is a step of txn_end. It appends the marker segment of each transaction to each of its partitions,
-- except in deleted queues, and deletes its transaction_partitions rows. A partition gets its markers in the order of
-- the arrays.
--
-- For each transaction, it returns the markers, separated by commas, or null. Each has these fields, separated by spaces:
-- topic id, queue, partition, offset, log start, creation time in Unix microseconds, and open_from and last_abort of log_txns or -1.
-- Building JSON objects instead would add a sixth to the cost of txn_end.
--
-- Locks: none. The caller has locked the partitions in an earlier statement, because an append may set a first offset
-- while it waits. Indexes: transaction_partitions_pkey, transaction_partitions_open, log_partitions_pkey, queues_pkey, log_txns_pkey.
CREATE FUNCTION txn_end_markers(
    p_leader_epoch integer,
    -- One element per transaction. One with a null producer is left out.
    p_producer bigint[], p_serial bigint[], p_commit boolean[], p_id_hi bigint[], p_id_lo bigint[], p_timestamp bigint[], p_header bytea[], p_data bytea[]
) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_txn     integer;
    v_markers text;
    v_results text[];
BEGIN
    FOR v_txn, v_markers IN
        WITH ended AS (
            DELETE FROM transaction_partitions x
             WHERE x.ctid = ANY (ARRAY(SELECT t.ctid FROM generate_subscripts(p_producer, 1) i
                                        CROSS JOIN LATERAL (SELECT y.ctid FROM transaction_partitions y
                                                             WHERE y.producer_id = p_producer[i] AND y.serial = p_serial[i] OFFSET 0) t))
            RETURNING x.partition_id, x.first_offset, array_position(p_producer, x.producer_id) AS i
        ), running AS (
            -- Each aggregate covers the partition's markers up to this one.
            SELECT e.*, row_number() OVER w AS n, max(p_timestamp[i]) OVER w AS max_timestamp, sum(octet_length(p_data[i])) OVER w AS size,
                   array_agg(COALESCE(e.first_offset, -1)) OVER w AS closed,
                   array_positions(array_agg(NOT p_commit[i] AND e.first_offset IS NOT NULL) OVER w, true) AS aborted  -- values of n
              FROM ended e WINDOW w AS (PARTITION BY e.partition_id ORDER BY i ROWS UNBOUNDED PRECEDING)
        ), markers AS MATERIALIZED (
            SELECT i, e.partition_id, e.first_offset, p.queue_id, q.topic_id, p.start_offset, COALESCE(t.end_offset, -1) + e.n AS at,
                   GREATEST(v_now, t.created_at) AS created_at, GREATEST(e.max_timestamp, t.max_timestamp) AS max_timestamp,
                   COALESCE(t.total_size, 0) + e.size AS total_size,
                   CASE WHEN t.open_from = ANY (e.closed)
                        THEN (SELECT x.first_offset FROM transaction_partitions x
                               WHERE x.partition_id = e.partition_id AND x.first_offset > t.open_from AND x.first_offset <> ALL (e.closed)
                               ORDER BY x.first_offset LIMIT 1)
                        ELSE t.open_from END AS open_from,
                   COALESCE(t.end_offset + e.aborted[cardinality(e.aborted)], t.last_abort) AS last_abort
              FROM running e
             CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = e.partition_id LIMIT 1) p
             CROSS JOIN LATERAL (SELECT x.topic_id, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
              LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.max_timestamp, x.total_size, x.open_from, x.last_abort
                                   FROM log_txns x WHERE x.partition_id = e.partition_id ORDER BY x.end_offset DESC LIMIT 1) t ON true
             WHERE q.deleted_at IS NULL
        ), segments AS (
            INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, leader_epoch, records, size, header, data, total_size)
            SELECT m.partition_id, m.at, m.at, m.created_at, m.max_timestamp, p_leader_epoch, 1, octet_length(p_data[i]), p_header[i], p_data[i], m.total_size
              FROM markers m
        ), ids AS (
            INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, id_hi, id_lo, hashes, total_size, open_from, last_abort, queue_id)
            SELECT m.partition_id, m.at, m.at, m.created_at, m.max_timestamp, p_id_hi[i], p_id_lo[i], '{}', m.total_size, m.open_from, m.last_abort, m.queue_id
              FROM markers m
        ), aborts AS (
            INSERT INTO log_aborts (partition_id, marker_offset, producer_id, first_offset, stable_after)
            SELECT m.partition_id, m.at, p_producer[i], m.first_offset, COALESCE(m.open_from, m.at + 1) FROM markers m WHERE m.last_abort = m.at
        )
        SELECT i, string_agg(concat_ws(' ', m.topic_id, m.queue_id, m.partition_id, m.at, m.start_offset, (extract(epoch FROM m.created_at) * 1000000)::bigint,
                                       COALESCE(m.open_from, -1), COALESCE(m.last_abort, -1)), ',')
          FROM markers m GROUP BY i
    LOOP
        v_results[v_txn] := v_markers;
    END LOOP;
    RETURN v_results;
END
$$;
