-- A refusal at the storage limit names the idle group that keeps the queue's messages.

-- Raises an error unless the session may add a message to a queue. The names are those of queentype.IsInternalTopic.
-- Reading storage_limit causes no serialization failure, because no serializable transaction writes to it.
CREATE OR REPLACE FUNCTION push_target_check(p_queue text) RETURNS void
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    v_all   boolean;
    v_queue boolean;
    v_max   bigint;
BEGIN
    IF p_queue IN ('__consumer_offsets', '__transaction_state', '__share_group_state') THEN
        RAISE invalid_parameter_value USING MESSAGE = format('%s is an internal topic of Kafka; write to another queue', to_json(p_queue));
    END IF;
    PERFORM push_prefix_check(p_queue);
    IF has_function_privilege('pg_relation_size(regclass, text)'::regprocedure, 'EXECUTE') THEN
        IF pg_relation_size('storage_limit'::regclass, 'main') = 0 THEN
            RETURN;  -- there has been no limit
        END IF;
    END IF;
    SELECT s.refuses_all, p_queue = ANY (s.refused_queues), CASE WHEN s.measured_at < clock_timestamp() - interval '30 seconds' THEN s.pending_bytes_max END
      INTO v_all, v_queue, v_max FROM storage_limit s WHERE s.one;
    IF v_max IS NOT NULL THEN
        v_all := v_all OR pg_total_relation_size('outbox_pending') + pg_total_relation_size('timers') >= v_max;
    END IF;
    IF v_all OR v_queue THEN
        RAISE disk_full USING CONSTRAINT = 'disk_reserve',
            MESSAGE = CASE WHEN v_all THEN 'Queen''s tables have reached --max-storage'
                           ELSE format('Queen''s tables are near --max-storage, and queue %s is among the largest', to_json(p_queue)) END,
            HINT = CASE WHEN v_max IS NULL THEN concat('Delete messages or raise the limit, then retry.',
                                                       (SELECT ' Deletion is held back: ' || (s.report -> 'advice' ->> p_queue) FROM storage_limit s WHERE s.one))
                        ELSE 'This transaction sees no measurement from the last 30 seconds. Check that a broker runs, then retry.' END;
    END IF;
END
$$;
