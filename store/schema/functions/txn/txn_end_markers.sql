-- txn_end_markers is a step of txn_end. It appends the marker segment to each partition
-- of a transaction, except in deleted queues, and deletes its transaction_partitions rows.
-- It returns a JSON array that describes the markers, or null.
--
-- Locks: the partitions in ascending id. First offsets are read in a later statement,
-- because an append may set one while this waits. Indexes: transaction_partitions_pkey,
-- transaction_partitions_open, log_partitions_pkey, queues_pkey, log_txns_pkey.
CREATE FUNCTION txn_end_markers(
    p_producer bigint, p_serial bigint, p_commit boolean,
    p_leader_epoch integer, p_id_hi bigint, p_id_lo bigint, p_timestamp bigint, p_header bytea, p_data bytea
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_size   CONSTANT integer := octet_length(p_data);
    v_now    timestamptz;
    v_result jsonb;
BEGIN
    PERFORM FROM log_partitions p
      WHERE p.id = ANY (ARRAY(SELECT x.partition_id FROM transaction_partitions x WHERE x.producer_id = p_producer AND x.serial = p_serial))
      ORDER BY p.id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    WITH ended AS (
        DELETE FROM transaction_partitions x WHERE x.producer_id = p_producer AND x.serial = p_serial
        RETURNING x.partition_id, x.first_offset
    ), markers AS MATERIALIZED (
        SELECT e.partition_id, e.first_offset, q.topic_id, p.start_offset, COALESCE(t.end_offset + 1, 0) AS at,
               GREATEST(v_now, t.created_at) AS created_at, GREATEST(p_timestamp, t.max_timestamp) AS max_timestamp,
               COALESCE(t.total_size, 0) + v_size AS total_size,
               CASE WHEN e.first_offset = t.open_from
                    THEN (SELECT x.first_offset FROM transaction_partitions x
                           WHERE x.partition_id = e.partition_id AND x.first_offset > t.open_from ORDER BY x.first_offset LIMIT 1)
                    ELSE t.open_from END AS open_from,
               CASE WHEN NOT p_commit AND e.first_offset IS NOT NULL THEN t.end_offset + 1 ELSE t.last_abort END AS last_abort
          FROM ended e
         CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = e.partition_id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.topic_id, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
          LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.max_timestamp, x.total_size, x.open_from, x.last_abort
                               FROM log_txns x WHERE x.partition_id = e.partition_id ORDER BY x.end_offset DESC LIMIT 1) t ON true
         WHERE q.deleted_at IS NULL
    ), segments AS (
        INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, leader_epoch, records, size, header, data, total_size)
        SELECT m.partition_id, m.at, m.at, m.created_at, m.max_timestamp, p_leader_epoch, 1, v_size, p_header, p_data, m.total_size FROM markers m
    ), ids AS (
        INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, id_hi, id_lo, hashes, total_size, open_from, last_abort)
        SELECT m.partition_id, m.at, m.at, m.created_at, m.max_timestamp, p_id_hi, p_id_lo, '{}', m.total_size, m.open_from, m.last_abort FROM markers m
    ), aborts AS (
        INSERT INTO log_aborts (partition_id, marker_offset, producer_id, first_offset, stable_after)
        SELECT m.partition_id, m.at, p_producer, m.first_offset, COALESCE(m.open_from, m.at + 1) FROM markers m WHERE m.last_abort = m.at
    )
    SELECT jsonb_agg(jsonb_build_object('topic', m.topic_id, 'partition', m.partition_id, 'offset', m.at, 'start', m.start_offset,
               'created', (extract(epoch FROM m.created_at) * 1000000)::bigint, 'open', m.open_from, 'abort', m.last_abort))
      INTO v_result FROM markers m;
    RETURN v_result;
END
$$;
