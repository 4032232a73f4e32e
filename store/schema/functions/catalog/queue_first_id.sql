-- queue_first_id runs before the first push with an id to an auto-created topic. If the topic
-- has no configs and was never written to, it gets the dedup window p_window, as if the push
-- had created it. Later calls do nothing. It returns whether it set the window.
--
-- Locks: the queue's row, then the cluster row.
-- Indexes: queues_pkey, log_partitions_queue_id_number_key, log_txns_pkey.
CREATE FUNCTION queue_first_id(p_queue bigint, p_window integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue  queues;
    v_unused boolean;
BEGIN
    UPDATE queues q SET auto_created = false WHERE q.id = p_queue AND q.auto_created AND q.deleted_at IS NULL
    RETURNING q.* INTO v_queue;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    v_unused := v_queue.window_from = 'kafka'
        AND NOT EXISTS (SELECT FROM jsonb_object_keys(v_queue.configs) k WHERE k NOT LIKE 'default:%')
        AND NOT EXISTS (SELECT FROM log_partitions p
                         CROSS JOIN LATERAL (SELECT FROM log_txns t WHERE t.partition_id = p.id LIMIT 1) t
                         WHERE p.queue_id = p_queue);
    IF v_unused THEN
        v_queue.dedup_window_seconds := p_window;
        v_queue.window_from := 'default';
    END IF;
    PERFORM queue_options_set(v_queue);
    RETURN v_unused;
END
$$;
