-- deleted_sweep deletes a batch of the rows of the oldest deleted queue. It stops after about p_rows rows, or p_bytes of
-- messages and ids. The bytes matter because PostgreSQL deletes each TOAST chunk as a row of its own.
--
-- done is true if there is nothing to do: no deleted queue is left, or other sessions have them locked. A partition's row
-- stays as long as rows refer to it, and the queue's row is deleted last. So the next call can continue where this one stops.
--
-- An open snapshot keeps the index entries of deleted rows, and a search from the start would pass them all each time. So
-- at_queue and at_number say at which partition the next call should continue, or are 0. They are only a hint: the queue's
-- other rows are deleted by a call without one, which also runs share_purge.
--
-- Locks: those of share_purge alone; or the queue's row, skipped if locked; its partitions in ascending id; the rows to delete;
-- and, when the queue's row is deleted, the cluster row.
-- Dead letters are locked in ascending id, in a call that locks no partition or segment.
-- Indexes: queues_deleted, log_partitions_queue_id_number_key and the primary keys. Each step finds its last key and deletes
-- the range up to it. With IN, the planner would join against the whole partition.
CREATE FUNCTION deleted_sweep(p_rows integer, p_bytes bigint, INOUT at_queue bigint, INOUT at_number integer, OUT done boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_all   CONSTANT bigint := 9223372036854775807;
    c_large CONSTANT integer := 1000;  -- the partitions from this number on are deleted first
    v_hinted CONSTANT boolean := at_queue <> 0;
    v_left  integer := p_rows;
    v_bytes bigint := p_bytes;
    v_size  bigint;
    v_queue bigint;
    v_part  bigint := 0;
    v_batch bigint[];
    v_to    bigint;
    v_block integer;
    v_group text;
    v_n     integer;
BEGIN
    done := false;
    IF NOT v_hinted THEN
        IF share_purge(p_rows) THEN RETURN; END IF;
        at_number := c_large;
    END IF;
    SELECT q.id INTO v_queue FROM queues q WHERE q.deleted_at IS NOT NULL
     ORDER BY q.deleted_at LIMIT 1 FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        done := true;
        RETURN;
    ELSIF v_hinted AND v_queue <> at_queue THEN
        at_queue := 0; at_number := 0;
        RETURN;
    END IF;
    at_queue := v_queue;
    IF at_number >= c_large THEN
        at_number := COALESCE((SELECT p.number FROM log_partitions p WHERE p.queue_id = v_queue AND p.number >= at_number ORDER BY p.number LIMIT 1), 0);
    END IF;
    -- A large queue mostly has small partitions, of about four rows each. They are deleted in one batch.
    v_batch := ARRAY(
        SELECT p.id FROM (SELECT x.id FROM log_partitions x WHERE at_number >= c_large AND x.queue_id = v_queue AND x.number >= at_number
                           ORDER BY x.number LIMIT p_rows / 4) p
         WHERE (SELECT count(*) <= 16 AND COALESCE(sum(y.size), 0) <= p_bytes * 4 / p_rows
                  FROM ((SELECT x.size FROM log_segments x WHERE x.partition_id = p.id ORDER BY x.end_offset LIMIT 17)
                         UNION ALL (SELECT pg_column_size(x.hashes) FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset LIMIT 17)) y)
           AND (SELECT true FROM dead_segments x WHERE x.partition_id = p.id ORDER BY x.end_offset LIMIT 1) IS NULL);
    IF cardinality(v_batch) > p_rows / 8 THEN
        v_batch := ARRAY(SELECT p.id FROM log_partitions p WHERE p.id = ANY (v_batch) ORDER BY p.id FOR UPDATE);
        DELETE FROM log_segments WHERE partition_id = ANY (v_batch);
        PERFORM partitions_remove(v_batch);
        RETURN;
    END IF;
    LOOP
        SELECT p.id, p.number INTO v_to, v_n FROM log_partitions p WHERE p.queue_id = v_queue AND p.number >= at_number ORDER BY p.number LIMIT 1;
        IF NOT FOUND THEN
            EXIT WHEN at_number < c_large;
            at_number := 0;
            CONTINUE;
        END IF;
        at_number := v_n;
        IF v_to < v_part THEN RETURN; END IF;  -- out of lock order
        v_part := v_to;
        PERFORM FROM log_partitions p WHERE p.id = v_part FOR UPDATE;

        SELECT max(x.end_offset), sum(x.size) INTO v_to, v_size
          FROM (SELECT y.*, sum(y.size) OVER (ORDER BY y.end_offset) - y.size AS before
                  FROM (SELECT end_offset, size FROM log_segments WHERE partition_id = v_part
                         ORDER BY end_offset LIMIT v_left) y) x
         WHERE x.before < v_bytes;
        DELETE FROM log_segments WHERE partition_id = v_part AND end_offset <= v_to;
        GET DIAGNOSTICS v_n = ROW_COUNT;
        v_left := v_left - v_n;
        v_bytes := v_bytes - COALESCE(v_size, 0);
        IF v_left <= 0 OR v_bytes <= 0 THEN RETURN; END IF;

        SELECT max(x.end_offset), sum(x.size) INTO v_to, v_size
          FROM (SELECT y.*, sum(y.size) OVER (ORDER BY y.end_offset) - y.size AS before
                  FROM (SELECT end_offset, pg_column_size(hashes) AS size FROM log_txns WHERE partition_id = v_part
                         ORDER BY end_offset LIMIT v_left) y) x
         WHERE x.before < v_bytes;
        DELETE FROM log_txns WHERE partition_id = v_part AND end_offset <= v_to;
        GET DIAGNOSTICS v_n = ROW_COUNT;
        v_left := v_left - v_n;
        v_bytes := v_bytes - COALESCE(v_size, 0);
        IF v_left <= 0 OR v_bytes <= 0 THEN RETURN; END IF;

        SELECT x.last_offset, x.block INTO v_to, v_block FROM log_run_blocks x WHERE x.partition_id = v_part
         ORDER BY x.last_offset, x.block OFFSET v_left - 1 LIMIT 1;
        DELETE FROM log_run_blocks WHERE partition_id = v_part AND (last_offset, block) <=
            (COALESCE(v_to, c_all), COALESCE(v_block, 2147483647));
        GET DIAGNOSTICS v_n = ROW_COUNT;
        v_left := v_left - v_n;
        IF v_left <= 0 THEN RETURN; END IF;
        DELETE FROM log_runs WHERE partition_id = v_part;
        DELETE FROM log_compactions WHERE partition_id = v_part;

        -- A producer has only one live row, so this counts producers.
        SELECT x.producer_id INTO v_to FROM producers x WHERE x.partition_id = v_part
         ORDER BY x.producer_id OFFSET v_left - 1 LIMIT 1;
        DELETE FROM producers WHERE partition_id = v_part AND producer_id <= COALESCE(v_to, c_all);
        GET DIAGNOSTICS v_n = ROW_COUNT;
        v_left := v_left - v_n;
        IF v_left <= 0 THEN RETURN; END IF;

        SELECT x.group_name INTO v_group FROM cursors x WHERE x.partition_id = v_part
         ORDER BY x.group_name OFFSET v_left - 1 LIMIT 1;
        IF FOUND THEN
            DELETE FROM cursors WHERE partition_id = v_part AND group_name <= v_group;
            RETURN;
        END IF;
        DELETE FROM cursors WHERE partition_id = v_part;
        GET DIAGNOSTICS v_n = ROW_COUNT;
        v_left := v_left - v_n;

        SELECT max(x.end_offset), sum(x.size) INTO v_to, v_size
          FROM (SELECT y.*, sum(y.size) OVER (ORDER BY y.end_offset) - y.size AS before
                  FROM (SELECT end_offset, size FROM dead_segments WHERE partition_id = v_part
                         ORDER BY end_offset LIMIT v_left) y) x
         WHERE x.before < v_bytes;
        DELETE FROM dead_segments WHERE partition_id = v_part AND end_offset <= v_to;
        GET DIAGNOSTICS v_n = ROW_COUNT;
        v_left := v_left - v_n;
        v_bytes := v_bytes - COALESCE(v_size, 0);
        IF v_left <= 0 OR v_bytes <= 0 THEN RETURN; END IF;

        -- These rows need no batching, because a group's number of failing messages is limited.
        DELETE FROM retries WHERE partition_id = v_part;

        DELETE FROM log_partitions WHERE id = v_part;
        v_left := v_left - 1;
        IF v_left <= 0 THEN RETURN; END IF;
    END LOOP;
    at_queue := 0; at_number := 0;
    IF v_hinted THEN RETURN; END IF;
    -- A purge locks dead letters before their segments, so no call may delete segments and then dead letters.
    IF v_left < p_rows AND EXISTS (SELECT FROM dead_letters x WHERE x.queue_id = v_queue) THEN RETURN; END IF;
    DELETE FROM start_rates WHERE ctid = ANY (ARRAY(SELECT x.ctid FROM start_rates x WHERE x.queue_id = v_queue LIMIT v_left));
    GET DIAGNOSTICS v_n = ROW_COUNT;
    IF v_n >= v_left THEN RETURN; END IF;
    DELETE FROM subscriptions WHERE queue_id = v_queue;
    SELECT x.id INTO v_to FROM dead_letters x WHERE x.queue_id = v_queue ORDER BY x.id OFFSET v_left - 1 LIMIT 1;
    DELETE FROM dead_letters WHERE queue_id = v_queue AND id <= COALESCE(v_to, c_all);
    IF v_to IS NOT NULL THEN RETURN; END IF;
    DELETE FROM queues WHERE id = v_queue RETURNING version INTO v_to;
    UPDATE cluster SET swept_version = v_to WHERE swept_version < v_to;
END
$$;
