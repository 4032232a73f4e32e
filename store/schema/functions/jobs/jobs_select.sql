-- jobs_select begins a bulk retry or cancellation. It stores the first p_limit jobs that match a filter in one snapshot, and returns
-- their number. jobs_change then takes the pages of p_page_size jobs one by one. A retry selects only jobs that have yet to become due.
--
-- The pages are rows of calls, and expire with them. A retry with the same p_selection returns the result of the first attempt.
--
-- Locks: the call's advisory lock. Indexes: those of matching_jobs.
CREATE FUNCTION jobs_select(
    p_selection uuid, p_queue bigint, p_group text, p_cancel boolean, p_state text,
    p_only bigint, p_error text, p_failed_from timestamptz, p_failed_before timestamptz, p_page_size integer, p_limit integer
) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_jobs integer := call_begin(p_selection);
BEGIN
    IF v_jobs IS NOT NULL THEN
        RETURN v_jobs;
    END IF;
    WITH selected AS (
        SELECT j.*, row_number() OVER (ORDER BY j.partition_id, j.record_offset) - 1 AS i
          FROM (SELECT x.partition_id, x.record_offset, x.deliveries, x.failures, x.until, x.failed_at
                  FROM matching_jobs(p_queue, p_group, p_state, p_only, p_error, p_failed_from, p_failed_before, 0, 0, CASE WHEN p_cancel THEN p_limit END) x
                 WHERE p_cancel OR x.state = 'held' OR x.until IS NOT NULL LIMIT p_limit) j
    ), parts AS (
        SELECT s.i / p_page_size AS page, s.partition_id, array_agg(s.record_offset ORDER BY s.i) AS offsets,
               array_agg(s.deliveries ORDER BY s.i) AS deliveries, array_agg(s.failures ORDER BY s.i) AS failures,
               array_agg(s.failed_at ORDER BY s.i) AS failed_at, array_agg(s.until ORDER BY s.i) AS until
          FROM selected s GROUP BY s.i / p_page_size, s.partition_id
    ), pages AS (
        INSERT INTO calls (id, answer)
        SELECT selection_key(p_selection, p_queue, p_group, p_cancel, p_state, p.page, p_result => false), jsonb_agg(p) FROM parts p GROUP BY p.page
    )
    SELECT count(*) INTO v_jobs FROM selected;
    PERFORM call_end(p_selection, to_jsonb(v_jobs));
    RETURN v_jobs;
END
$$;
