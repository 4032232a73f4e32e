-- jobs_change retries or cancels the jobs in one page of jobs_select. It skips a job that has run or changed its state since then.
-- It returns the number of jobs that it has changed, or null if there is no such page. A retry for the same page returns the
-- result of the first attempt, whichever broker makes it.
--
-- Locks: the call's advisory lock, the subscription (shared), then by partition that of share_lock or the cursor, with those of
-- the steps that it calls; then rows of job_outcomes in key order. Indexes: those of started_jobs and the primary keys.
CREATE FUNCTION jobs_change(p_selection uuid, p_queue bigint, p_group text, p_cancel boolean, p_state text, p_page bigint, p_acked_max integer) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_call       CONSTANT uuid := selection_key(p_selection, p_queue, p_group, p_cancel, p_state, p_page, p_result => true);
    v_changed    integer := call_begin(v_call);
    v_page       jsonb;
    v_kind       text;
    v_offsets    bigint[];
    v_partitions bigint[] := '{}';  -- of the changed jobs
    v_changes    bigint[] := '{}';  -- their offsets
    v_skipped    record;
    c            cursors;
    s            share_progress;
    k            record;
BEGIN
    IF v_changed IS NOT NULL THEN
        RETURN v_changed;
    END IF;
    SELECT x.answer INTO v_page FROM calls x WHERE x.id = selection_key(p_selection, p_queue, p_group, p_cancel, p_state, p_page, p_result => false);
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    SELECT b.kind INTO v_kind FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group FOR KEY SHARE;
    FOR k IN
        SELECT x.partition_id AS id, x.*
          FROM jsonb_to_recordset(v_page) x(partition_id bigint, offsets bigint[], deliveries bigint[], failures integer[], failed_at timestamptz[], until timestamptz[])
         ORDER BY x.partition_id
    LOOP
        IF v_kind = 'ordered' THEN
            SELECT x.* INTO c FROM cursors x WHERE x.partition_id = k.id AND x.group_name = p_group FOR NO KEY UPDATE;
        ELSE
            s := share_lock(k.id, p_group);
        END IF;
        -- A postponement changes no count, but it gives the job a later due time.
        SELECT array_agg(j.record_offset ORDER BY j.record_offset) INTO v_offsets
          FROM started_jobs(k.id, p_group, p_state, k.offsets[1], NULL, k.offsets[cardinality(k.offsets)]) j
         CROSS JOIN width_bucket(j.record_offset, k.offsets) i
         WHERE (j.record_offset, j.deliveries, j.failures, j.failed_at) IS NOT DISTINCT FROM (k.offsets[i], k.deliveries[i], k.failures[i], k.failed_at[i])
           AND (j.until IS NULL OR j.until <= k.until[i]);
        CONTINUE WHEN v_offsets IS NULL OR v_kind IS NULL;
        IF v_kind = 'ordered' AND p_cancel THEN
            v_skipped := cursor_skip(c, v_offsets, p_state, p_acked_max);
            v_offsets := v_skipped.offsets;
            IF array_remove(v_skipped.holders, NULL) <> '{}' THEN
                PERFORM canceled_add(k.id, p_group, v_offsets, v_skipped.holders, '');
            END IF;
        ELSIF v_kind = 'ordered' THEN
            PERFORM cursor_retry(c, v_offsets, p_again => p_state = 'held');
        ELSIF p_cancel THEN
            PERFORM share_remove(s, v_offsets);
        ELSE
            PERFORM share_retry(s, v_offsets, p_held => p_state = 'held');
        END IF;
        v_partitions := v_partitions || array_fill(k.id, ARRAY[cardinality(v_offsets)]);
        v_changes := v_changes || v_offsets;
    END LOOP;
    IF p_cancel THEN
        INSERT INTO job_outcomes (partition_id, group_name, record_offset, outcome)
        SELECT u.id, p_group, u.o, 'canceled' FROM unnest(v_partitions, v_changes) u(id, o) ORDER BY u.id, u.o
            ON CONFLICT (partition_id, record_offset, group_name) DO UPDATE SET outcome = EXCLUDED.outcome;
    END IF;
    PERFORM call_end(v_call, to_jsonb(cardinality(v_changes)));
    RETURN cardinality(v_changes);
END
$$;
