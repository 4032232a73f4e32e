-- all_waiting_jobs returns the first p_limit jobs of waiting_jobs, however many calls that takes. It reads only the partition p_only,
-- unless that is null.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: those of waiting_jobs.
CREATE FUNCTION all_waiting_jobs(p_queue bigint, p_group text, p_only bigint, p_limit integer) RETURNS TABLE (partition_id bigint, record_offset bigint)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_number bigint := 0;
    v_from   bigint := 0;
    v_more   boolean := true;
BEGIN
    WHILE v_more AND p_limit > 0 LOOP
        v_more := false;
        FOR v_number, partition_id, record_offset IN SELECT w.* FROM waiting_jobs(p_queue, p_group, v_number, v_from, p_limit, COALESCE(p_only, 0)) w LOOP
            IF partition_id IS NULL THEN
                v_more := true;
                v_from := record_offset;
            ELSE
                p_limit := p_limit - 1;
                RETURN NEXT;
            END IF;
        END LOOP;
    END LOOP;
END
$$;
