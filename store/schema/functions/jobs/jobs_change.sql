-- jobs_change retries or cancels the jobs in one page of jobs_select that still_selected returns. p_ids has the message ids of the
-- running ones in base64, by partition and offset. It returns the number of jobs that it has changed, or null if there is no such page.
-- It returns -1 and changes nothing if more than p_acked_max jobs of a partition would be finished ahead of the group.
-- A retry for the same page returns the result of the first attempt, whichever broker makes it.
--
-- Locks: the call's advisory lock, the subscription (shared), then by partition that of share_lock or the cursor, with those of
-- the steps that it calls; then rows of job_outcomes in key order. Indexes: those of still_selected and the primary keys.
CREATE FUNCTION jobs_change(
    p_selection uuid, p_queue bigint, p_group text, p_cancel boolean, p_state text, p_page bigint, p_ids jsonb, p_acked_max integer
) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_full       CONSTANT integer := -1;
    v_call       CONSTANT uuid := selection_key(p_selection, p_queue, p_group, p_cancel, p_state, p_page, p_result => true);
    v_changed    integer := call_begin(v_call);
    v_page       jsonb;
    v_part       jsonb;
    v_partition  bigint;
    v_partitions bigint[] := '{}';  -- of the changed jobs
    v_changes    bigint[] := '{}';  -- their offsets
    v_skipped    record;
    b            subscriptions;
    k            record;
BEGIN
    IF v_changed IS NOT NULL THEN
        RETURN v_changed;
    END IF;
    SELECT x.answer INTO v_page FROM calls x WHERE x.id = selection_key(p_selection, p_queue, p_group, p_cancel, p_state, p_page, p_result => false);
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    SELECT x.* INTO b FROM subscriptions x WHERE x.queue_id = p_queue AND x.group_name = p_group FOR KEY SHARE;
    FOR v_partition, v_part IN SELECT (e ->> 'partition_id')::bigint, e FROM jsonb_array_elements(v_page) e WHERE b.kind IS NOT NULL ORDER BY 1 LOOP
        CONTINUE WHEN NOT job_progress_lock(b, v_partition);
        -- All states are read before the first change, which may alter the others. Waiting jobs come last, so that the group's offset can pass them.
        FOR k IN SELECT j.state, array_agg(j.record_offset ORDER BY j.record_offset) AS offsets FROM still_selected(p_group, p_state, v_part) j
                  GROUP BY j.state ORDER BY array_position('{running,retrying,held,waiting}', j.state)
        LOOP
            IF p_cancel THEN
                IF b.kind = 'ordered' THEN
                    v_skipped := cursor_skip(cursor_lock(v_partition, p_group, NULL), k.offsets, k.state, p_acked_max);
                ELSE
                    v_skipped := share_cancel_many(share_lock(v_partition, p_group), k.offsets, k.state, p_acked_max);
                END IF;
                IF cardinality(v_skipped.offsets) < cardinality(k.offsets) THEN
                    RAISE SQLSTATE 'QJ000';
                ELSIF array_remove(v_skipped.holders, NULL) <> '{}' THEN
                    PERFORM canceled_add(v_partition, p_group, v_skipped.offsets, v_skipped.holders, ARRAY(
                        SELECT decode(p_ids -> v_partition::text ->> o::text, 'base64') FROM unnest(v_skipped.offsets) o));
                END IF;
            ELSIF b.kind = 'ordered' THEN
                PERFORM cursor_retry(cursor_lock(v_partition, p_group, NULL), k.offsets, p_again => k.state = 'held');
            ELSE
                PERFORM share_retry(share_lock(v_partition, p_group), k.offsets, p_held => k.state = 'held');
            END IF;
            v_partitions := v_partitions || array_fill(v_partition, ARRAY[cardinality(k.offsets)]);
            v_changes := v_changes || k.offsets;
        END LOOP;
    END LOOP;
    IF p_cancel THEN
        INSERT INTO job_outcomes (partition_id, group_name, record_offset, outcome)
        SELECT u.id, p_group, u.o, 'canceled' FROM unnest(v_partitions, v_changes) u(id, o) ORDER BY u.id, u.o
            ON CONFLICT (partition_id, record_offset, group_name) DO UPDATE SET outcome = EXCLUDED.outcome;
    END IF;
    PERFORM call_end(v_call, to_jsonb(cardinality(v_changes)));
    RETURN cardinality(v_changes);
EXCEPTION WHEN SQLSTATE 'QJ000' THEN
    RETURN c_full;
END
$$;
