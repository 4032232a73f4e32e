-- partitions_add grows a topic to p_count partitions, and records its previous count.
--
-- It returns {queue, added}, or JSON null if the queue does not exist. Nothing is added to an
-- HTTP queue or a topic that is large enough. A retry with the same p_call returns the result
-- of the first attempt.
--
-- It waits for appends in flight, and append refuses later ones that assume the old count.
-- So a session that sees the new count sees every message that was routed by the old one.
--
-- Locks: the call's advisory lock, the queue's row, its partitions in ascending id, then the
-- cluster and calls rows. Indexes: queues_pkey, log_partitions_pkey, log_partitions_queue_id_number_key.
CREATE FUNCTION partitions_add(p_call uuid, p_queue bigint, p_count integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer  jsonb := call_begin(p_call);
    v_queue   queues;
    v_added   boolean;
    v_version bigint;
    v_id      bigint;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        v_answer := 'null';
    ELSE
        v_added := v_queue.fixed AND v_queue.partitions < p_count;
        IF v_added THEN
            -- First wait for each partition without holding another, so that a blocked one does not
            -- stop the writes to the rest. The rollback releases the lock.
            FOR v_id IN SELECT p.id FROM log_partitions p WHERE p.queue_id = p_queue LOOP
                BEGIN
                    PERFORM FROM log_partitions p WHERE p.id = v_id FOR NO KEY UPDATE;
                    RAISE EXCEPTION USING ERRCODE = 'QT001';
                EXCEPTION WHEN SQLSTATE 'QT001' THEN
                END;
            END LOOP;
            PERFORM FROM log_partitions p WHERE p.queue_id = p_queue ORDER BY p.id FOR NO KEY UPDATE;
            INSERT INTO log_partitions (queue_id, number, name)
            SELECT p_queue, n, n::text FROM generate_series(v_queue.partitions, p_count - 1) n;
            UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
            UPDATE queues q SET partitions = p_count, version = v_version, intent = CASE q.intent WHEN 'unstated' THEN 'stated' ELSE q.intent END,
                   former_counts = q.former_counts || q.partitions, grown_at = clock_timestamp()
             WHERE q.id = p_queue RETURNING q.* INTO v_queue;
        END IF;
        v_answer := jsonb_build_object('queue', to_jsonb(v_queue), 'added', v_added);
    END IF;
    PERFORM call_end(p_call, v_answer);
    RETURN v_answer;
END
$$;
