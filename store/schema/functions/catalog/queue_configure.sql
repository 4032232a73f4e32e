-- queue_configure changes a queue's options. p_mode is 'replace', 'merge', 'existing', 'unused' or 'convert'.
-- The first two create a missing queue, unless p_seen has an id.
--
-- p_options holds columns by name; the others keep their values. p_configs is merged
-- into the topic configs, or replaces them in the modes 'replace', 'unused' and 'convert'; a null removes a config.
-- The change is made under the row lock, so concurrent merges keep each other's keys.
--
-- p_seen, unless it is null, holds the columns from which the caller derived the change. They must be unchanged.
-- In the mode 'unused', the queue must be an unused topic. It becomes a queue whose only partition is the default one, as if
-- the lookup had come second. If that is not possible, pushes and Kafka records of one key would go to different partitions.
-- It then stays a topic until a push names a partition (see topic_to_queue), unless its new options exclude Kafka clients.
-- The mode 'convert' is for a topic that may have records. Writers may name its partitions, so those keep their names.
--
-- With p_check_order, the queue must have no misordered_groups for its new order.
--
-- It returns {after, before, created}, or JSON null if the queue does not exist or fails one of these conditions.
-- A retry with the same p_call returns the result of the first attempt.
--
-- Locks: that of order_lock, the call's advisory lock, the queue's row, a converted topic's partitions in ascending id, those of
-- queue_options_set, then the row of calls. Indexes: queues_name and those of topic_unused.
CREATE FUNCTION queue_configure(
    p_call     uuid,
    p_name     text,
    p_mode     text,
    p_options  jsonb,
    p_configs  jsonb,
    p_seen     jsonb,
    p_check_order boolean
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_create  CONSTANT boolean := p_mode IN ('replace', 'merge') AND p_seen -> 'id' IS NULL;
    c_convert CONSTANT boolean := p_mode IN ('unused', 'convert');
    v_answer  jsonb;
    v_before  queues;
    v_new     queues;
    v_created boolean := false;
BEGIN
    PERFORM order_lock(ARRAY[p_name], true) WHERE p_options ? 'unordered';
    v_answer := call_begin(p_call);
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    LOOP
        IF c_create THEN
            v_created := queue_insert(p_name);
        END IF;
        SELECT q.* INTO v_before FROM queues q WHERE q.name = p_name AND q.deleted_at IS NULL FOR NO KEY UPDATE;
        EXIT WHEN FOUND OR NOT c_create;  -- retry if it was deleted between the two statements
    END LOOP;
    IF c_convert THEN
        PERFORM FROM log_partitions p WHERE p.queue_id = v_before.id ORDER BY p.id FOR NO KEY UPDATE;
    END IF;
    v_new := jsonb_populate_record(v_before, p_options);
    IF v_before.id IS NULL
       OR p_check_order AND misordered_groups(v_before.id, v_new.unordered, v_new.key_order) > 0
       OR NOT v_created AND to_jsonb(v_before) <> to_jsonb(jsonb_populate_record(v_before, p_seen))
       OR p_mode = 'unused' AND NOT topic_unused(v_before.id, NULL) THEN
        v_answer := 'null';
    ELSE
        v_new.configs := jsonb_strip_nulls(CASE WHEN p_mode = 'replace' OR c_convert THEN '{}' ELSE v_before.configs END || p_configs);
        IF c_convert THEN
            UPDATE log_partitions p SET name = 'Default' WHERE p.queue_id = v_new.id AND v_new.partitions = 1 AND p_mode = 'unused';
            IF FOUND OR v_new.delete_idle_partitions_seconds > 0 THEN
                UPDATE queues q SET fixed = false, auto_created = false WHERE q.id = v_new.id;
                v_new.fixed := false;
            END IF;
        END IF;
        IF v_new.fixed AND (c_convert OR v_before.dedup_window_seconds = 0 AND v_new.dedup_window_seconds > 0) THEN
            v_new := scope_default_apply(v_new);
        END IF;
        IF v_new.fixed THEN
            -- An option set over HTTP overrides the cluster-wide default, whatever its value.
            SELECT v_new.configs || COALESCE(jsonb_object_agg(c.name, p_options ->> c.col), '{}') INTO v_new.configs
              FROM (VALUES ('retention.ms', 'retention_ms'), ('retention.bytes', 'retention_bytes'),
                           ('max.message.bytes', 'max_message_bytes')) c(name, col)
             WHERE p_options ? c.col AND NOT p_configs ? c.name;
        END IF;
        SELECT jsonb_build_object('after', to_jsonb(q), 'before', to_jsonb(v_before), 'created', v_created)
          INTO v_answer FROM queue_options_set(v_new) q;
    END IF;
    PERFORM call_end(p_call, v_answer);
    RETURN v_answer;
END
$$;
