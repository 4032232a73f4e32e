-- append_txn_check is a step of append. It decides whether a transactional batch may
-- be stored, and returns a part verdict of append.
--
-- Locks: none. The caller holds the partition, which txn_end needs too, so a batch
-- either precedes its marker or is refused.
-- Indexes: transactional_ids_pkey, transaction_partitions_pkey.
CREATE FUNCTION append_txn_check(
    p_partition bigint,
    p_id        bytea,
    p_producer  bigint,
    p_epoch     integer,
    OUT verdict smallint,
    OUT v2      boolean,  -- the transaction uses version 2
    OUT opens   bigint    -- its serial, if it has not written to the partition yet
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_kept           CONSTANT smallint := 0;
    c_fenced         CONSTANT smallint := 3;
    c_not_added      CONSTANT smallint := 5;
    c_other_producer CONSTANT smallint := 6;
BEGIN
    SELECT CASE WHEN p_producer NOT IN (t.producer_id, t.previous_id) THEN c_other_producer
                WHEN (t.producer_id, t.epoch) <> (p_producer, p_epoch) THEN c_fenced
                WHEN p.serial IS NULL THEN c_not_added
                ELSE c_kept END,
           t.v2, CASE WHEN p.first_offset IS NULL THEN p.serial END
      INTO verdict, v2, opens
      FROM transactional_ids t
      LEFT JOIN LATERAL (SELECT x.serial, x.first_offset FROM transaction_partitions x
                          WHERE x.producer_id = t.producer_id AND x.serial = t.serial AND x.partition_id = p_partition LIMIT 1) p ON true
     WHERE t.id = p_id;
    verdict := COALESCE(verdict, c_other_producer);
END
$$;
