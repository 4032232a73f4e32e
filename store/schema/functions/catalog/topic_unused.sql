-- topic_unused reports whether an auto-created topic is still untouched: it has the options p_topic and
-- the cluster-wide defaults, has not grown, and has no record or open transaction. A null p_topic accepts any options.
--
-- Locks: none. Indexes: log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION topic_unused(p_queue bigint, p_topic jsonb) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
    v_ids   bigint[];
BEGIN
    SELECT q.* INTO v_queue FROM queues q WHERE q.id = p_queue AND q.auto_created AND (q.deleted_at IS NULL) IS TRUE AND q.former_counts = '{}';
    IF v_queue.intent = 'unknown' THEN  -- an older release had other defaults for these
        p_topic := p_topic || '{"retry_limit": 3, "retry_delay_ms": 0, "retry_backoff": 0, "retry_delay_max_ms": 0, "default_backoff": false,
                                "max_deliveries": 0, "default_deliveries": false, "dedup_queue_wide": false}';
    END IF;
    IF NOT FOUND OR p_topic IS NOT NULL AND to_jsonb(v_queue) <> to_jsonb(topic_defaults_apply(jsonb_populate_record(v_queue, p_topic), NULL)) THEN
        RETURN false;
    END IF;
    v_ids := ARRAY(SELECT p.id FROM log_partitions p WHERE p.queue_id = p_queue);
    RETURN NOT EXISTS (SELECT FROM log_txns t WHERE t.partition_id = ANY (v_ids))
       AND NOT EXISTS (SELECT FROM transaction_partitions x WHERE x.producer_id > 0 AND x.partition_id = ANY (v_ids));
END
$$;
