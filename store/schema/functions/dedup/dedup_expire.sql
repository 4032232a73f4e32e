-- dedup_expire deletes up to p_rows rows of dedup_index, in the queues after p_after. The rows are older
-- than their queue's window and than p_keep seconds, or their queue is deleted. It returns a row for each
-- queue that it has visited, and none after the last.
--   more  the queue may have more such rows
--   upto  where to continue in it, or null. Passing that back in p_queues and p_from skips the dead
--         rows, and any that were locked
--
-- Locks: the rows, skipped if locked. Indexes: queues_pkey, dedup_index_pkey, dedup_index_age.
CREATE FUNCTION dedup_expire(p_after bigint, p_queues bigint[], p_from timestamptz[], p_keep integer, p_rows integer)
RETURNS TABLE (queue bigint, more boolean, upto timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_visit  CONSTANT integer := 10;  -- a visit costs about as much as this many rows
    v_left   integer := p_rows;
    v_from   timestamptz;
    v_before timestamptz;
    v_count  integer;
BEGIN
    queue := p_after;
    WHILE v_left > 0 LOOP
        queue := (SELECT x.queue_id FROM dedup_index x WHERE x.queue_id > queue ORDER BY x.queue_id, x.hash LIMIT 1);
        EXIT WHEN queue IS NULL;
        v_from := p_from[array_position(p_queues, queue)];
        v_before := COALESCE((SELECT CASE WHEN q.deleted_at IS NULL THEN clock_timestamp() - make_interval(secs => GREATEST(q.dedup_window_seconds, p_keep)) END
                                FROM queues q WHERE q.id = queue), 'infinity');
        WITH gone AS (
            DELETE FROM dedup_index d WHERE d.ctid = ANY (ARRAY(
                SELECT x.ctid FROM dedup_index x
                 WHERE x.queue_id = queue AND x.stored_at >= COALESCE(v_from, '-infinity') AND x.stored_at < v_before
                 ORDER BY x.stored_at LIMIT v_left FOR UPDATE SKIP LOCKED))
            RETURNING d.stored_at
        )
        SELECT count(*), COALESCE(max(g.stored_at), v_from) INTO v_count, upto FROM gone g;
        more := v_count = v_left;
        v_left := v_left - v_count - c_visit;
        RETURN NEXT;
    END LOOP;
END
$$;
