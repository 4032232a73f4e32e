-- jobs_select begins a bulk retry or cancellation. It stores the first p_limit jobs that are in one of p_states and match a filter, in
-- one snapshot. jobs_change then takes the pages of p_page_size jobs one by one. A retry selects only jobs that have yet to become due.
-- p_state is the state that the request has named, or empty.
--
-- The result has the number of jobs for each state, and "more" if further jobs match. The pages are rows of calls, and expire
-- with them. A retry with the same p_selection returns the result of the first attempt.
--
-- Locks: the call's advisory lock. Indexes: those of matching_jobs and waiting_jobs.
CREATE FUNCTION jobs_select(
    p_selection uuid, p_queue bigint, p_group text, p_cancel boolean, p_state text, p_states text[],
    p_only bigint, p_error text, p_failed_from timestamptz, p_failed_before timestamptz, p_page_size integer, p_limit integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_by_failure CONSTANT boolean := num_nonnulls(p_error, p_failed_from, p_failed_before) > 0;
    v_counts     jsonb := call_begin(p_selection);
BEGIN
    IF v_counts IS NOT NULL THEN
        RETURN v_counts;
    END IF;
    WITH matching AS (
        SELECT x.partition_id, x.record_offset, x.state, x.deliveries, x.failures, x.until, x.failed_at
          FROM unnest(array_remove(p_states, 'waiting')) u(state)
         CROSS JOIN LATERAL matching_jobs(p_queue, p_group, u.state, p_only, p_error, p_failed_from, p_failed_before, 0, 0, CASE WHEN p_cancel THEN p_limit + 1 END) x
         WHERE p_cancel OR x.state = 'held' OR x.until IS NOT NULL
         UNION ALL
        SELECT w.partition_id, w.record_offset, 'waiting', NULL, NULL, NULL, NULL FROM all_waiting_jobs(p_queue, p_group, p_only, p_limit + 1) w
         WHERE 'waiting' = ANY (p_states) AND NOT v_by_failure
         LIMIT p_limit + 1
    ), selected AS (  -- a job whose lease expires during this statement can be listed in two states
        SELECT j.*, row_number() OVER (ORDER BY j.partition_id, j.record_offset) - 1 AS i
          FROM (SELECT DISTINCT ON (m.partition_id, m.record_offset) m.* FROM matching m ORDER BY m.partition_id, m.record_offset) j
    ), parts AS (
        SELECT s.i / p_page_size AS page, s.partition_id, p_cancel AND p_state = '' AND NOT v_by_failure AS any_state,
               array_agg(s.record_offset ORDER BY s.i) AS offsets, array_agg(s.state ORDER BY s.i) AS states,
               array_agg(s.deliveries ORDER BY s.i) AS deliveries, array_agg(s.failures ORDER BY s.i) AS failures,
               array_agg(s.failed_at ORDER BY s.i) AS failed_at, array_agg(s.until ORDER BY s.i) AS until
          FROM selected s WHERE s.i < p_limit GROUP BY s.i / p_page_size, s.partition_id
    ), pages AS (
        INSERT INTO calls (id, answer)
        SELECT selection_key(p_selection, p_queue, p_group, p_cancel, p_state, p.page, p_result => false), jsonb_agg(p) FROM parts p GROUP BY p.page
    )
    SELECT COALESCE(jsonb_object_agg(n.state, n.jobs), '{}') || jsonb_build_object('more', (SELECT count(*) > p_limit FROM matching)) INTO v_counts
      FROM (SELECT s.state, count(*) AS jobs FROM selected s WHERE s.i < p_limit GROUP BY s.state) n;
    PERFORM call_end(p_selection, v_counts);
    RETURN v_counts;
END
$$;
