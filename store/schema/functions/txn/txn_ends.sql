-- txn_ends is txn_end for the transactions of several clients. If it has to wait 50 ms for a lock, it does nothing and
-- returns null. The broker then calls txn_end for each, so that one blocked transaction does not hold up the others.
--
-- Locks: those of txn_end. Indexes: those of txn_end.
CREATE FUNCTION txn_ends(
    p_call uuid[], p_id bytea[], p_producer bigint[], p_epoch integer[], p_serial bigint[], p_state text[],
    p_next_producer bigint[], p_next_epoch integer[], p_previous_id bigint[], p_previous_epoch integer[], p_next_state text[],
    p_timeout_ms bigint[], p_id_hi bigint[], p_id_lo bigint[], p_timestamp bigint[], p_header bytea[], p_data bytea[], p_leader_epoch integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout = '50ms'
AS $$
BEGIN
    RETURN txn_end(p_call, p_id, p_producer, p_epoch, p_serial, p_state, p_next_producer, p_next_epoch, p_previous_id, p_previous_epoch,
                   p_next_state, p_timeout_ms, p_id_hi, p_id_lo, p_timestamp, p_header, p_data, p_leader_epoch);
EXCEPTION WHEN lock_not_available THEN
    RETURN NULL;
END
$$;
