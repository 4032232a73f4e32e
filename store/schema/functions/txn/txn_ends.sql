-- txn_ends runs txn_end for each element of its arrays, in order and in one commit, and returns
-- their results. If it has to wait 50 ms for a lock, it does nothing and returns null. The broker
-- then calls txn_end for each, so that one blocked transaction does not hold up the others.
--
-- Locks: those of txn_end, each kind for all transactions at once. Indexes: those of txn_end.
CREATE FUNCTION txn_ends(
    p_call uuid[], p_id bytea[], p_producer bigint[], p_epoch integer[], p_serial bigint[], p_state text[],
    p_next_producer bigint[], p_next_epoch integer[], p_previous_id bigint[], p_previous_epoch integer[], p_next_state text[],
    p_timeout_ms bigint[], p_id_hi bigint[], p_id_lo bigint[], p_timestamp bigint[], p_header bytea[], p_data bytea[], p_leader_epoch integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout = '50ms'
AS $$
DECLARE
    v_groups  boolean;
    v_results jsonb[];
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(c::text, 0)) FROM unnest(p_call) c;
    SELECT bool_or(cardinality(t.groups) > 0) INTO v_groups
      FROM (SELECT x.groups FROM transactional_ids x WHERE x.id = ANY (p_id) ORDER BY x.id FOR NO KEY UPDATE) t;
    PERFORM FROM log_partitions p
      WHERE p.id = ANY (ARRAY(SELECT t.partition_id FROM unnest(p_producer, p_serial) u(producer, serial)
                               CROSS JOIN LATERAL (SELECT x.partition_id FROM transaction_partitions x
                                                    WHERE x.producer_id = u.producer AND x.serial = u.serial OFFSET 0) t))
      ORDER BY p.id FOR NO KEY UPDATE;
    IF v_groups THEN
        PERFORM FROM (SELECT o.* FROM (SELECT * FROM unnest(p_producer, p_serial) u(producer, serial) ORDER BY 1, 2) u
                       CROSS JOIN LATERAL (SELECT x.partition_id, x.group_name FROM transaction_offsets x
                                            WHERE x.producer_id = u.producer AND x.serial = u.serial
                                            ORDER BY x.partition_id, x.group_name FOR UPDATE) o
                       ORDER BY 1, 2) o
          CROSS JOIN LATERAL (SELECT FROM cursors x WHERE x.partition_id = o.partition_id AND x.group_name = o.group_name FOR NO KEY UPDATE) c;
    END IF;
    FOR i IN 1 .. cardinality(p_call) LOOP
        v_results[i] := txn_end(p_call[i], p_id[i], p_producer[i], p_epoch[i]::smallint, p_serial[i], p_state[i],
            p_next_producer[i], p_next_epoch[i]::smallint, p_previous_id[i], p_previous_epoch[i]::smallint, p_next_state[i], p_timeout_ms[i],
            p_id_hi[i], p_id_lo[i], p_timestamp[i], p_header[i], p_data[i], p_leader_epoch);
    END LOOP;
    RETURN to_jsonb(v_results);
EXCEPTION WHEN lock_not_available THEN
    RETURN NULL;
END
$$;
