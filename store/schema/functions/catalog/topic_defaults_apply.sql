-- topic_defaults_apply returns a queue's row with the cluster-wide topic defaults
-- applied. It writes nothing. Queues created over HTTP are returned unchanged.
--
-- A topic inherits a default if its configs do not name it and its columns have the
-- built-in value. Every default is also recorded in configs as "default:NAME", so
-- that the row alone says where each value comes from.
--
-- p_previous is NULL unless the defaults have just changed. It then holds the old
-- defaults, which are undone first.
--
-- Locks: none. The caller's lock on queues keeps topic_defaults from changing.
CREATE FUNCTION topic_defaults_apply(p_queue queues, p_previous topic_defaults[]) RETURNS queues
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_row     jsonb := to_jsonb(p_queue);
    v_configs jsonb := p_queue.configs;
    v_default topic_defaults;
BEGIN
    IF NOT p_queue.fixed THEN
        RETURN p_queue;
    END IF;
    FOREACH v_default IN ARRAY COALESCE(p_previous, '{}') LOOP
        v_configs := v_configs - ('default:' || v_default.name);
        IF NOT v_configs ? v_default.name AND v_row @> v_default.options THEN
            v_row := v_row || v_default.builtin;
        END IF;
    END LOOP;
    FOR v_default IN SELECT d.* FROM topic_defaults d LOOP
        v_configs := v_configs || jsonb_build_object('default:' || v_default.name, v_default.value);
        CONTINUE WHEN v_configs ? v_default.name;
        IF v_row @> v_default.builtin THEN
            v_row := v_row || v_default.options;
        ELSIF p_previous IS NOT NULL AND v_row @> v_default.options THEN
            -- The topic's own value happens to equal the new default. Name it, or
            -- the next change would mistake it for an inherited value.
            v_configs := v_configs || jsonb_build_object(v_default.name, v_default.value);
        END IF;
    END LOOP;
    RETURN jsonb_populate_record(p_queue, v_row || jsonb_build_object('configs', v_configs));
END
$$;
