-- still_selected returns the jobs of one partition's part of a page of jobs_select that the action still covers, with their current states.
-- A job that was selected for a failure or a state must not have run since. An action with any_state covers every unfinished job.
--
-- Locks: none. The caller holds the group's lock of the partition. Indexes: those of job_state and started_jobs.
CREATE FUNCTION still_selected(p_group text, p_state text, p_part jsonb) RETURNS TABLE (record_offset bigint, state text)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    k record;
BEGIN
    SELECT x.* INTO k FROM jsonb_to_record(p_part) x(
        partition_id bigint, any_state boolean, offsets bigint[], states text[], deliveries bigint[], failures integer[], failed_at timestamptz[], until timestamptz[]);
    IF k.any_state OR p_state = 'waiting' THEN
        RETURN QUERY
        SELECT u.o, j.state FROM unnest(k.offsets) u(o), job_state(k.partition_id, p_group, u.o) j
         WHERE j.state = 'waiting' OR k.any_state AND j.state IN ('running', 'retrying', 'held');
        RETURN;
    END IF;
    -- A page of release 0.8.0 has no states. A postponement changes no count, but it gives the job a later due time.
    RETURN QUERY
    SELECT j.record_offset, j.state FROM (SELECT DISTINCT unnest(COALESCE(k.states, ARRAY[p_state]))) d(name)
     CROSS JOIN LATERAL started_jobs(k.partition_id, p_group, d.name, k.offsets[1], NULL, k.offsets[cardinality(k.offsets)]) j
     CROSS JOIN width_bucket(j.record_offset, k.offsets) i
     WHERE (j.record_offset, j.state, j.deliveries, j.failures, j.failed_at)
           IS NOT DISTINCT FROM (k.offsets[i], COALESCE(k.states[i], p_state), k.deliveries[i], k.failures[i], k.failed_at[i])
       AND (j.state = 'running' OR j.until IS NULL OR j.until <= k.until[i]);
END
$$;
