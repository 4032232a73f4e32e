-- queue_options_set stores a queue's options and returns its row with a new
-- catalog version. A topic inherits the cluster-wide defaults it does not override.
-- Every option column must be listed here.
--
-- Locks: the queue's row, which the caller holds; its rows of lease_limits, if max_leased is turned on; those of kafka_workers_start; then the cluster row.
-- The trigger hold_retention takes the retention lock (shared). Index: queues_pkey.
CREATE FUNCTION queue_options_set(p_queue queues) RETURNS SETOF queues
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_version bigint;
BEGIN
    -- The trigger on this column locks lease_limits, which comes before cluster in the lock order.
    UPDATE queues SET max_leased = p_queue.max_leased WHERE id = p_queue.id AND max_leased <> p_queue.max_leased;
    PERFORM kafka_workers_start(q.id, ARRAY(SELECT unnest(p_queue.worker_groups) EXCEPT SELECT unnest(q.worker_groups)))
       FROM queues q WHERE q.id = p_queue.id AND NOT p_queue.worker_groups <@ q.worker_groups;
    p_queue := topic_defaults_apply(p_queue, NULL);
    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    RETURN QUERY UPDATE queues SET
        dedup_window_seconds = p_queue.dedup_window_seconds,
        window_from = p_queue.window_from,
        dedup_source = p_queue.dedup_source,
        dedup_max_ids = p_queue.dedup_max_ids,
        dedup_queue_wide = p_queue.dedup_queue_wide,
        dedup_until_completed = p_queue.dedup_until_completed,
        max_message_bytes = p_queue.max_message_bytes,
        retention_ms = p_queue.retention_ms,
        retention_bytes = p_queue.retention_bytes,
        log_append_time = p_queue.log_append_time,
        timestamp_before_max_ms = p_queue.timestamp_before_max_ms,
        timestamp_after_max_ms = p_queue.timestamp_after_max_ms,
        cleanup_delete = p_queue.cleanup_delete,
        cleanup_compact = p_queue.cleanup_compact,
        compaction_lag_min_ms = p_queue.compaction_lag_min_ms,
        compaction_lag_max_ms = p_queue.compaction_lag_max_ms,
        tombstone_retention_ms = p_queue.tombstone_retention_ms,
        dirty_ratio_min = p_queue.dirty_ratio_min,
        compression = p_queue.compression,
        completed_retention_seconds = p_queue.completed_retention_seconds,
        lease_seconds = p_queue.lease_seconds,
        retry_limit = p_queue.retry_limit,
        retry_delay_ms = p_queue.retry_delay_ms,
        retry_backoff = p_queue.retry_backoff,
        retry_delay_max_ms = p_queue.retry_delay_max_ms,
        retry_jitter = p_queue.retry_jitter,
        unordered = p_queue.unordered OR p_queue.key_order,
        key_order = p_queue.key_order,
        hold_failed = p_queue.hold_failed,
        delete_completed = p_queue.delete_completed,
        delete_idle_partitions_seconds = p_queue.delete_idle_partitions_seconds,
        delay_seconds = p_queue.delay_seconds,
        retention_groups = p_queue.retention_groups,
        worker_groups = p_queue.worker_groups,
        max_deliveries = p_queue.max_deliveries,
        max_leased_per_partition = p_queue.max_leased_per_partition,
        max_rate = p_queue.max_rate,
        max_rate_seconds = p_queue.max_rate_seconds,
        partition_rate = p_queue.partition_rate,
        partition_rate_seconds = p_queue.partition_rate_seconds,
        result_retention_seconds = p_queue.result_retention_seconds,
        default_backoff = p_queue.default_backoff,
        default_deliveries = p_queue.default_deliveries,
        hold_chosen = p_queue.hold_chosen,
        intent = p_queue.intent,
        declared = p_queue.declared,
        cumulative_ack = p_queue.cumulative_ack,
        dlq_disabled = p_queue.dlq_disabled,
        dlq_after_retries_disabled = p_queue.dlq_after_retries_disabled,
        retention_disabled = p_queue.retention_disabled,
        configs = p_queue.configs,
        namespace = p_queue.namespace,
        task = p_queue.task,
        version = v_version
     WHERE id = p_queue.id
    RETURNING *;
END
$$;
