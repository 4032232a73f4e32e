-- logs_purge raises the log starts of many distinct partitions to p_before, in one commit. It returns the log start of
-- each. That is null, and the partition is unchanged, if the caller must use log_purge: the
-- partition is gone, is locked by another call, or has a replay to cancel.
--
-- It waits for no lock, so a busy partition never keeps the others locked. A partition with nothing
-- to delete is not locked, except the first. That lock makes the commit wait for a synchronous
-- standby, which may still lack an earlier attempt.
--
-- Locks: the partitions' rows by id, skipping locked ones. Indexes: dead_letters_pending and the primary keys.
CREATE FUNCTION logs_purge(p_partitions bigint[], p_before bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_starts bigint[] := array_fill(NULL::bigint, ARRAY[cardinality(p_partitions)]);
    k        record;
BEGIN
    FOR k IN
        SELECT u.i, u.id, u.before, p.start_offset
          FROM unnest(p_partitions, p_before) WITH ORDINALITY u(id, before, i)
         CROSS JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
          LEFT JOIN LATERAL (SELECT true AS pending FROM dead_letters l
                              WHERE l.partition_id = u.id AND l.replay = 'pending' AND l.record_offset < u.before LIMIT 1) r ON true
         WHERE r.pending IS NULL
         ORDER BY u.id
    LOOP
        IF k.start_offset >= k.before AND k.i > 1 THEN
            v_starts[k.i] := k.start_offset;
            CONTINUE;
        END IF;
        PERFORM FROM log_partitions p WHERE p.id = k.id FOR NO KEY UPDATE SKIP LOCKED;
        IF FOUND THEN
            v_starts[k.i] := log_start_raise(k.id, k.before);
        END IF;
    END LOOP;
    RETURN v_starts;
END
$$;
