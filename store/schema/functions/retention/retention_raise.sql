-- retention_raise raises the log starts of partitions as far as retention_due allows under the
-- retention lock. A seek, a new group or an option that was committed before is therefore
-- respected, and a later one sees the new start. It returns the log start of each partition that it
-- has locked. postponed means that another call holds the retention lock, and the log start was not changed.
--
-- It never deletes a held job. A call for one partition first makes dead letters of some, so repeated calls get past them.
--
-- Locks: the partitions, skipped if locked unless there is only one; those of holds_expire; then the retention locks, which
-- it does not wait for, and those of removal_record. Indexes: those of retention_due and partition_holds.
CREATE FUNCTION retention_raise(p_partitions bigint[], p_segments integer)
RETURNS TABLE (partition_id bigint, log_start bigint, postponed boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_log_end CONSTANT bigint := 9223372036854775807;
    v_locked  log_partitions[];
    v_queues  bigint[];
    v_due     record;
BEGIN
    IF cardinality(p_partitions) = 1 THEN
        v_locked := ARRAY(SELECT p FROM log_partitions p WHERE p.id = p_partitions[1] FOR NO KEY UPDATE);
        IF EXISTS (SELECT FROM partition_holds(p_partitions[1], c_log_end, 1)) THEN
            PERFORM holds_expire(d.queue_id, d.partition_id, d.log_start) FROM retention_due(p_partitions, p_segments, 0) d;
        END IF;
    ELSE
        v_locked := ARRAY(SELECT p FROM log_partitions p WHERE p.id = ANY (p_partitions) FOR NO KEY UPDATE SKIP LOCKED);
    END IF;
    v_queues := ARRAY(SELECT q.id FROM (SELECT DISTINCT p.queue_id AS id FROM unnest(v_locked) p OFFSET 0) q
                       WHERE pg_try_advisory_xact_lock(retention_lock_key(q.id)));
    -- The log start never passes the end of a segment, so it stays within the log.
    SELECT array_agg(d.partition_id) AS partitions, array_agg(h.log_start) AS starts, array_agg(d.finished) AS finished INTO v_due
      FROM retention_due(ARRAY(SELECT p.id FROM unnest(v_locked) p WHERE p.queue_id = ANY (v_queues)), p_segments, 0) d
     CROSS JOIN LATERAL (SELECT COALESCE(min(j.record_offset), d.log_start) AS log_start FROM partition_holds(d.partition_id, d.log_start, 1) j WHERE NOT d.finished) h
     WHERE h.log_start > (SELECT x.start_offset FROM log_partitions x WHERE x.id = d.partition_id);
    PERFORM removal_record(d.id, d.log_start, 'expired', p_counted => NOT d.finished)
       FROM unnest(v_due.partitions, v_due.starts, v_due.finished) d(id, log_start, finished);
    UPDATE log_partitions p SET start_offset = d.log_start
      FROM unnest(v_due.partitions, v_due.starts) d(id, log_start)
     CROSS JOIN LATERAL (SELECT x.ctid FROM log_partitions x WHERE x.id = d.id LIMIT 1) r
     WHERE p.ctid = r.ctid;
    RETURN QUERY SELECT p.id, (SELECT x.start_offset FROM log_partitions x WHERE x.id = p.id), p.queue_id <> ALL (v_queues) FROM unnest(v_locked) p;
END
$$;
