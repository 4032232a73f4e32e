-- record_holder returns the transaction state of the record at p_offset, which must have an id: its producer id while its
-- Kafka transaction is open, -1 if that was aborted, and otherwise null. Callers need it only for offsets at or above the
-- partition's open_from, or below its last_abort.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot.
-- Indexes: log_txns_pkey, transaction_partitions_open, aborted_ids_pkey.
CREATE FUNCTION record_holder(p_partition bigint, p_offset bigint, p_open_from bigint) RETURNS bigint
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_producer bigint;
BEGIN
    SELECT NULLIF(t.txn_producers[width_bucket(p_offset, t.txn_offsets)], -1) INTO v_producer FROM log_txns t
     WHERE t.partition_id = p_partition AND t.end_offset >= p_offset ORDER BY t.end_offset LIMIT 1;
    IF v_producer IS NULL THEN
        RETURN NULL;
    END IF;
    IF p_offset >= p_open_from AND v_producer IN (
            SELECT x.producer_id FROM transaction_partitions x
             WHERE x.partition_id = p_partition AND x.first_offset BETWEEN p_open_from AND p_offset OFFSET 0) THEN
        RETURN v_producer;
    END IF;
    -- For an equal producer, PostgreSQL could take aborted_ids_marker, and read the aborts of all others.
    RETURN (SELECT CASE WHEN a.first_offset <= p_offset THEN -1 END FROM aborted_ids a
             WHERE a.partition_id = p_partition AND (a.producer_id, a.marker_offset) > (v_producer, p_offset) AND a.producer_id <= v_producer
             ORDER BY a.producer_id, a.marker_offset LIMIT 1);
END
$$;
