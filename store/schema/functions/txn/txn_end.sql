-- txn_end commits or aborts Kafka transactions. It serves EndTxn, timeouts, and a new producer that fences an old one.
-- One call can serve several transactional ids. Each array has one element per id, and they are applied in that order.
--
-- The broker has read the id's row and computed its next values. txn_end stores them only if the row is unchanged. If a
-- transaction was open, it also appends a marker to each of its partitions, and commits or discards its consumer offsets.
-- The transaction commits if the next state is CompleteCommit, and aborts otherwise.
--
-- The result is a JSON array with one element per id:
--   {marker_list, offsets}  the markers and offsets that were written; a retry with the same p_call gets the same result
--   null                    the row has changed, so nothing was written, and the broker must read it again
--
-- Locks: for all ids at once, the calls' advisory locks, the transactional ids, partitions in ascending id,
-- rows of transaction_offsets, then cursors. Call it for several ids only through txn_ends, which limits the waits.
-- Indexes: calls_pkey, transactional_ids_pkey, transaction_partitions_pkey, log_partitions_pkey, and those of its steps.
CREATE FUNCTION txn_end(
    p_call uuid[], p_id bytea[],
    -- The rows as they were read:
    p_producer bigint[], p_epoch integer[], p_serial bigint[], p_state text[],
    -- Their next values:
    p_next_producer bigint[], p_next_epoch integer[], p_previous_id bigint[], p_previous_epoch integer[], p_next_state text[], p_timeout_ms bigint[],
    -- The marker segments:
    p_id_hi bigint[], p_id_lo bigint[], p_timestamp bigint[], p_header bytea[], p_data bytea[], p_leader_epoch integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_grouped bytea[];    -- the ids that may have pending offsets
    -- One element per id:
    v_applied boolean[];
    v_ending  bigint[];   -- the producer, if an open transaction ends
    v_commit  boolean[];
    v_markers text[];
    v_results jsonb[];
BEGIN
    FOR i IN 1 .. cardinality(p_call) LOOP
        v_results[i] := call_begin(p_call[i]);
    END LOOP;
    v_grouped := array_remove(ARRAY(SELECT CASE WHEN t.groups <> '{}' THEN t.id END FROM transactional_ids t
                                     WHERE t.id = ANY (p_id) ORDER BY t.id FOR NO KEY UPDATE), NULL);
    PERFORM FROM log_partitions p
      WHERE p.id = ANY (ARRAY(SELECT t.partition_id FROM unnest(p_producer, p_serial) u(producer, serial)
                               CROSS JOIN LATERAL (SELECT x.partition_id FROM transaction_partitions x
                                                    WHERE x.producer_id = u.producer AND x.serial = u.serial OFFSET 0) t))
      ORDER BY p.id FOR NO KEY UPDATE;
    -- For a single transaction, txn_end_offsets takes these locks in order.
    IF cardinality(v_grouped) > 1 THEN
        PERFORM FROM (SELECT o.* FROM (SELECT * FROM unnest(p_producer, p_serial) u(producer, serial) ORDER BY 1, 2) u
                       CROSS JOIN LATERAL (SELECT x.partition_id, x.group_name FROM transaction_offsets x
                                            WHERE x.producer_id = u.producer AND x.serial = u.serial
                                            ORDER BY x.partition_id, x.group_name FOR UPDATE) o
                       ORDER BY 1, 2) o
          CROSS JOIN LATERAL (SELECT FROM cursors x WHERE x.partition_id = o.partition_id AND x.group_name = o.group_name FOR NO KEY UPDATE) c;
    END IF;

    FOR i IN 1 .. cardinality(p_call) LOOP
        CONTINUE WHEN v_results[i] IS NOT NULL;
        UPDATE transactional_ids t
           SET producer_id = p_next_producer[i], epoch = p_next_epoch[i], previous_id = p_previous_id[i], previous_epoch = p_previous_epoch[i],
               state = p_next_state[i], groups = '{}', timeout_ms = p_timeout_ms[i], used_at = clock_timestamp(),
               started_at = CASE WHEN p_next_state[i] <> 'Empty' THEN t.started_at END
         WHERE t.id = p_id[i] AND t.producer_id = p_producer[i] AND t.epoch = p_epoch[i] AND t.serial = p_serial[i] AND t.state = p_state[i];
        v_applied[i] := FOUND;
        IF FOUND AND p_state[i] = 'Ongoing' THEN
            v_ending[i] := p_producer[i];
            v_commit[i] := p_next_state[i] = 'CompleteCommit';
        END IF;
    END LOOP;
    IF v_ending IS NOT NULL THEN
        v_markers := txn_end_markers(p_leader_epoch, v_ending, p_serial, v_commit, p_id_hi, p_id_lo, p_timestamp, p_header, p_data);
    END IF;

    FOR i IN 1 .. cardinality(p_call) LOOP
        IF v_applied[i] THEN
            v_results[i] := jsonb_build_object('marker_list', v_markers[i], 'offsets',
                CASE WHEN p_id[i] = ANY (v_grouped) THEN txn_end_offsets(p_producer[i], p_serial[i], v_commit[i], p_leader_epoch) END);
            PERFORM call_end(p_call[i], v_results[i]);
        ELSIF v_results[i] IS NOT NULL THEN
            PERFORM standby_wait();
        ELSE
            v_results[i] := v_results[array_position(p_call, p_call[i])];  -- the arrays may also hold its first attempt
        END IF;
    END LOOP;
    RETURN to_jsonb(v_results);
END
$$;
