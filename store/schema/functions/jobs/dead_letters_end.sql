-- dead_letters_end records the outcome discarded for the jobs whose dead letters are about to be deleted.
-- It leaves out a job that a seek has made unfinished again, and one that can no longer be found. It keeps an earlier
-- outcome, so it is idempotent.
--
-- Locks: new rows of job_outcomes in key order. Indexes: the primary keys.
CREATE FUNCTION dead_letters_end(p_ids bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO job_outcomes (partition_id, group_name, record_offset, outcome)
    SELECT l.partition_id, l.group_name, l.record_offset, 'discarded' FROM unnest(p_ids) u(id)
     CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l
     WHERE l.replay IS NULL AND l.record_offset >= (SELECT LEAST(p.start_offset, p.txns_start) FROM log_partitions p WHERE p.id = l.partition_id)
       AND CASE WHEN l.record_offset < (SELECT g.lowest FROM group_position(l.partition_id, l.group_name, NULL) g) THEN true  -- saves most calls
                ELSE NOT job_unfinished(l.partition_id, l.group_name, l.record_offset) END
     ORDER BY l.partition_id, l.record_offset, l.group_name
        ON CONFLICT DO NOTHING;
END
$$;
