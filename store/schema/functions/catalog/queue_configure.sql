-- queue_configure changes a queue's options. With p_create it creates a missing queue.
--
-- p_options holds columns by name; the others keep their values. p_configs is merged
-- into the topic configs, or replaces them with p_forget; a null removes a config.
-- The change is made under the row lock, so concurrent merges keep each other's keys.
--
-- It returns {after, before, created}, or JSON null if the queue does not exist.
-- A retry with the same p_call returns the result of the first attempt.
--
-- Locks: the call's advisory lock, the queue's row, those of queue_options_set, then the row of calls.
-- Index: queues_name.
CREATE FUNCTION queue_configure(
    p_call     uuid,
    p_name     text,
    p_create   boolean,
    p_options  jsonb,
    p_forget   boolean,
    p_configs  jsonb
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer  jsonb := call_begin(p_call);
    v_before  queues;
    v_new     queues;
    v_created boolean := false;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    LOOP
        IF p_create THEN
            INSERT INTO queues (name, fixed) VALUES (p_name, false)
            ON CONFLICT (name) WHERE deleted_at IS NULL DO NOTHING;
            v_created := FOUND;
        END IF;
        SELECT q.* INTO v_before FROM queues q WHERE q.name = p_name AND q.deleted_at IS NULL FOR NO KEY UPDATE;
        EXIT WHEN FOUND OR NOT p_create;  -- retry if it was deleted between the two statements
    END LOOP;
    IF v_before.id IS NULL THEN
        v_answer := 'null';
    ELSE
        v_new := jsonb_populate_record(v_before, p_options);
        v_new.configs := jsonb_strip_nulls(CASE WHEN p_forget THEN '{}' ELSE v_before.configs END || p_configs);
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
