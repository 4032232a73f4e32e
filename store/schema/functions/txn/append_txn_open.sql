-- append_txn_open is a step of append. It stores the first offset of each transaction that writes to a partition for
-- the first time. p_opened has their batches in order of offset. It returns the partition's new last stable offset.
-- p_open_from is the old one, or null if no transaction was open.
--
-- Locks: those rows of transaction_partitions. The caller holds the partition. Index: transaction_partitions_pkey.
CREATE FUNCTION append_txn_open(p_opened transaction_partitions[], p_open_from bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_open transaction_partitions;
BEGIN
    FOREACH v_open IN ARRAY p_opened LOOP
        UPDATE transaction_partitions x SET first_offset = v_open.first_offset
         WHERE x.producer_id = v_open.producer_id AND x.serial = v_open.serial AND x.partition_id = v_open.partition_id
           AND x.first_offset IS NULL;
    END LOOP;
    RETURN COALESCE(p_open_from, p_opened[1].first_offset);
END
$$;
