-- share_replay_many calls share_replay without a hash for dead letters of one group and queue, and returns the results in the
-- order of p_letters. p_keys has the p_key of each. A retry with the same p_call returns the result of the first attempt.
--
-- Locks: the call's advisory lock; the subscription (shared); those of share_lock by partition; the letters in ascending id.
-- It takes them all before the first replay, which would otherwise hold a letter while the next waits for a partition.
-- Indexes: the primary keys.
CREATE FUNCTION share_replay_many(p_call uuid, p_letters bigint[], p_keys bigint[]) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer  jsonb := call_begin(p_call);
    v_results text[] := '{}';
    v_kind    text;
    l         record;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN ARRAY(SELECT jsonb_array_elements_text(v_answer));
    END IF;
    FOR l IN SELECT DISTINCT d.partition_id, d.queue_id, d.group_name FROM unnest(p_letters) u(id)
              CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) d ORDER BY d.partition_id
    LOOP
        SELECT b.kind INTO v_kind FROM subscriptions b WHERE b.queue_id = l.queue_id AND b.group_name = l.group_name FOR KEY SHARE;
        EXIT WHEN v_kind IS NULL OR v_kind = 'ordered';
        PERFORM share_create(l.queue_id, l.partition_id, l.group_name, COALESCE((share_state(l.partition_id, l.group_name) ->> 'next')::bigint, 0));
        PERFORM share_lock(l.partition_id, l.group_name);
    END LOOP;
    IF v_kind <> 'ordered' THEN
        PERFORM FROM (SELECT unnest(p_letters) ORDER BY 1) u(id)
          CROSS JOIN LATERAL (SELECT FROM dead_letters x WHERE x.id = u.id LIMIT 1 FOR NO KEY UPDATE) d;
    END IF;
    FOR i IN 1 .. cardinality(p_letters) LOOP
        v_results := v_results || share_replay(NULL, p_letters[i], p_key => p_keys[i]);
    END LOOP;
    PERFORM call_end(p_call, to_jsonb(v_results));
    RETURN v_results;
END
$$;
