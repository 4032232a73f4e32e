-- txn_end moves a transactional id to its next state. If a transaction is open, the same
-- commit writes all its markers and offsets. It commits if the next state is CompleteCommit
-- and aborts otherwise. EndTxn, fencing and timeouts all use it.
--
-- The broker chose the next state from the row it read. If that row has changed, nothing
-- is written and the result is null. Otherwise the result is {markers, offsets}, also for
-- a retry with the same p_call.
--
-- Locks: the call's advisory lock, the transactional id, partitions, its rows of transaction_offsets, then cursors.
-- Index: transactional_ids_pkey.
CREATE FUNCTION txn_end(
    p_call uuid, p_id bytea,
    -- The row as it was read:
    p_producer bigint, p_epoch smallint, p_serial bigint, p_state text,
    -- Its next values:
    p_next_producer bigint, p_next_epoch smallint, p_previous_id bigint, p_previous_epoch smallint, p_next_state text, p_timeout_ms bigint,
    -- The marker segment:
    p_id_hi bigint, p_id_lo bigint, p_timestamp bigint, p_header bytea, p_data bytea, p_leader_epoch integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result  jsonb := call_begin(p_call);
    v_commit  CONSTANT boolean := p_next_state = 'CompleteCommit';
    v_txn     transactional_ids;
    v_markers jsonb;
    v_offsets jsonb;
BEGIN
    IF v_result IS NOT NULL THEN
        PERFORM standby_wait();
        RETURN v_result;
    END IF;
    SELECT t.* INTO v_txn FROM transactional_ids t WHERE t.id = p_id FOR NO KEY UPDATE;
    IF NOT FOUND OR (v_txn.producer_id, v_txn.epoch) <> (p_producer, p_epoch) OR v_txn.serial <> p_serial OR v_txn.state <> p_state THEN
        RETURN NULL;
    END IF;
    IF v_txn.state = 'Ongoing' THEN
        v_markers := txn_end_markers(p_producer, v_txn.serial, v_commit, p_leader_epoch, p_id_hi, p_id_lo, p_timestamp, p_header, p_data);
    END IF;
    IF cardinality(v_txn.groups) > 0 THEN
        v_offsets := txn_end_offsets(p_producer, v_txn.serial, v_commit, p_leader_epoch);
    END IF;
    UPDATE transactional_ids t
       SET producer_id = p_next_producer, epoch = p_next_epoch, previous_id = p_previous_id, previous_epoch = p_previous_epoch,
           state = p_next_state, groups = '{}', timeout_ms = p_timeout_ms, used_at = clock_timestamp(),
           started_at = CASE WHEN p_next_state <> 'Empty' THEN t.started_at END
     WHERE t.id = p_id;
    v_result := jsonb_build_object('markers', v_markers, 'offsets', v_offsets);
    PERFORM call_end(p_call, v_result);
    RETURN v_result;
END
$$;
