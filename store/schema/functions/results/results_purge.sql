-- results_purge deletes up to p_rows results that their queues no longer keep. It visits up to p_rows queues that have
-- results, from the id p_from on. It returns the p_from of the next call, or 0 after the last queue.
--
-- Locks: the rows deleted, skipped if locked. Indexes: job_results_age, queues_pkey.
CREATE FUNCTION results_purge(p_from bigint, p_rows integer) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue   bigint := p_from;
    v_left    integer := p_rows;
    v_oldest  timestamptz;
    v_kept    timestamptz;
    v_deleted integer;
BEGIN
    FOR i IN 1 .. p_rows LOOP
        SELECT r.queue_id, r.stored_at INTO v_queue, v_oldest FROM job_results r
         WHERE r.queue_id >= v_queue AND r.stored_at > '-infinity' ORDER BY r.queue_id, r.stored_at LIMIT 1;
        IF NOT FOUND THEN
            RETURN 0;
        END IF;
        v_kept := results_kept_from(v_queue);
        IF v_oldest < v_kept THEN
            DELETE FROM job_results r WHERE r.ctid = ANY (ARRAY(
                SELECT x.ctid FROM job_results x WHERE x.queue_id = v_queue AND x.stored_at > '-infinity' AND x.stored_at >= v_oldest AND x.stored_at < v_kept
                 ORDER BY x.stored_at LIMIT v_left FOR UPDATE SKIP LOCKED));
            GET DIAGNOSTICS v_deleted = ROW_COUNT;
            v_left := v_left - v_deleted;
            EXIT WHEN v_left = 0;
        END IF;
        v_queue := v_queue + 1;
    END LOOP;
    RETURN v_queue;
END
$$;
