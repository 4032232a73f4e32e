-- job_cancel makes a group skip one message, and returns the message's earlier state, as job_state names it. Nothing
-- changes unless that is waiting, running, retrying or held. The other results are refusals:
--   unknown  the group has no subscription to the queue
--   full     p_acked_max messages of the partition are already finished ahead of the group's next offset
-- The lease of a running message keeps its other messages. A retry with the same p_call returns the
-- result of the first attempt.
--
-- Locks: the call's advisory lock; the subscription (shared); those of cursor_cancel or share_cancel;
-- its row of job_outcomes; then those of canceled_add. Indexes: the primary keys.
CREATE FUNCTION job_cancel(p_call uuid, p_partition bigint, p_group text, p_offset bigint, p_id bytea, p_acked_max integer) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result text := call_begin(p_call) #>> '{}';
    b        subscriptions;
    r        record;
BEGIN
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    SELECT x.* INTO b FROM subscriptions x
     WHERE x.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition) AND x.group_name = p_group FOR KEY SHARE;
    IF NOT FOUND THEN
        RETURN 'unknown';
    END IF;
    IF NOT job_progress_lock(b, p_partition) THEN
        RETURN 'unknown';
    ELSIF b.kind = 'ordered' THEN
        r := cursor_cancel(p_partition, p_group, p_offset, p_acked_max);
    ELSE
        r := share_cancel(share_lock(p_partition, p_group), p_offset, p_acked_max);
    END IF;
    IF r.was IN ('waiting', 'running', 'retrying', 'held') THEN
        INSERT INTO job_outcomes (partition_id, group_name, record_offset, outcome) VALUES (p_partition, p_group, p_offset, 'canceled')
            ON CONFLICT (partition_id, record_offset, group_name) DO UPDATE SET outcome = EXCLUDED.outcome;
    END IF;
    IF r.holder IS NOT NULL THEN
        PERFORM canceled_add(p_partition, p_group, ARRAY[p_offset], ARRAY[r.holder], ARRAY[p_id]);
    END IF;
    PERFORM call_end(p_call, to_jsonb(r.was));
    RETURN r.was;
END
$$;
