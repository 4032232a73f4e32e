-- mirror_begin makes an empty topic a mirror, or records the source's configs of one. With null
-- configs it changes nothing. It is idempotent, and returns 'ok' or a refusal:
--   unknown     the queue does not exist
--   source      it is or was a mirror of another topic
--   promoted    it was a mirror of this topic
--   kind        it is an HTTP queue
--   partitions  it has more than p_partitions partitions
--   data        it has been written to, or a transaction is about to
--
-- Locks: the queue's row; for a new mirror, its partitions in ascending id and the cluster row;
-- then the mirror's row. Indexes: the primary keys, log_partitions_queue_id_number_key.
CREATE FUNCTION mirror_begin(p_queue bigint, p_cluster text, p_topic text, p_partitions integer, p_configs jsonb) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue   queues;
    v_mirror  mirrors;
    v_ids     bigint[];
    v_version bigint;
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN 'unknown';
    END IF;
    SELECT m.* INTO v_mirror FROM mirrors m WHERE m.queue_id = p_queue;
    IF FOUND AND NOT mirror_source_is(v_mirror, p_cluster, p_topic) THEN
        RETURN 'source';
    ELSIF v_mirror.promoted_at IS NOT NULL THEN
        RETURN 'promoted';
    ELSIF NOT v_queue.fixed THEN
        RETURN 'kind';
    ELSIF v_queue.partitions > p_partitions THEN
        RETURN 'partitions';
    ELSIF v_queue.mirrored THEN
        UPDATE mirrors m SET configs = p_configs, source_topic = GREATEST(m.source_topic, p_topic)
         WHERE m.queue_id = p_queue AND p_configs IS NOT NULL AND (m.configs <> p_configs OR m.source_topic < p_topic);
        RETURN 'ok';
    END IF;
    v_ids := ARRAY(SELECT p.id FROM log_partitions p WHERE p.queue_id = p_queue);
    IF p_configs IS NOT NULL THEN
        PERFORM FROM log_partitions p WHERE p.id = ANY (v_ids) ORDER BY p.id FOR NO KEY UPDATE;
    END IF;
    IF EXISTS (SELECT FROM log_txns t WHERE t.partition_id = ANY (v_ids))
       OR EXISTS (SELECT FROM transaction_partitions x WHERE x.producer_id > 0 AND x.partition_id = ANY (v_ids)) THEN
        RETURN 'data';
    END IF;
    IF p_configs IS NOT NULL THEN
        UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
        UPDATE queues q SET mirrored = true, auto_created = false, intent = 'stated', version = v_version WHERE q.id = p_queue;
        INSERT INTO mirrors (queue_id, source_cluster, source_topic, configs) VALUES (p_queue, p_cluster, p_topic, p_configs);
    END IF;
    RETURN 'ok';
END
$$;
