-- txn_refusal returns why a producer may not add to a transaction, or null if it may.
-- Unless it is null, p_serial must be the serial of the open transaction, or else of the
-- next one. This keeps a delayed call out of a later transaction with the same epoch.
--
-- Locks: none; the caller holds the row p_txn.
CREATE FUNCTION txn_refusal(p_txn transactional_ids, p_producer bigint, p_epoch smallint, p_serial bigint) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN CASE WHEN p_txn.id IS NULL THEN 'unknown'
                WHEN p_producer < 0 OR p_producer NOT IN (p_txn.producer_id, p_txn.previous_id) THEN 'producer'
                WHEN (p_txn.producer_id, p_txn.epoch) <> (p_producer, p_epoch) THEN 'fenced'
                WHEN p_serial <> p_txn.serial + (p_txn.state <> 'Ongoing')::integer THEN 'changed' END;
END
$$;
