-- queue_create creates a queue with p_partitions partitions named "0", "1", ...
--
-- It returns the queue's row, or JSON null if the name is taken. p_options holds
-- columns by name; the others get the table's defaults. A retry with the same
-- p_call returns the result of the first attempt.
--
-- Locks: the call's advisory lock, the new rows, then the cluster and calls rows.
-- Concurrent creators of one name wait for each other in the index queues_name.
CREATE FUNCTION queue_create(
    p_call       uuid,
    p_name       text,
    p_fixed      boolean,
    p_partitions integer,
    p_options    jsonb,
    p_auto       boolean  -- see queues.auto_created
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer jsonb := call_begin(p_call);
    v_queue  queues;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    INSERT INTO queues AS x (name, fixed, partitions, auto_created, intent)
    VALUES (p_name, p_fixed, p_partitions, p_auto, CASE WHEN p_auto THEN 'unstated' ELSE 'stated' END)
    ON CONFLICT (name) WHERE deleted_at IS NULL DO NOTHING
    RETURNING x.* INTO v_queue;
    IF v_queue.id IS NULL THEN
        v_answer := 'null';
    ELSE
        INSERT INTO log_partitions (queue_id, number, name)
        SELECT v_queue.id, n, n::text FROM generate_series(0, p_partitions - 1) n;
        SELECT to_jsonb(q) INTO v_answer FROM queue_options_set(jsonb_populate_record(v_queue, p_options)) q;
    END IF;
    PERFORM call_end(p_call, v_answer);
    RETURN v_answer;
END
$$;
