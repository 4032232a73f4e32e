-- replay_receipts stores receipts for the jobs of dead letters that are about to be replayed as a copy, so that no earlier attempt
-- can commit beside the copy. It returns false if a transaction has completed one of the jobs, or is completing it.
-- It leaves out a job that a seek or a replay has made unfinished again.
--
-- Locks: the new receipts. It waits 20 ms at most, because this broker's writers to the partition wait for the replay. Indexes: the primary keys.
CREATE FUNCTION replay_receipts(p_letters bigint[]) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN 'stored' = receipts_insert(ARRAY(
        SELECT DISTINCT ROW(l.partition_id, l.record_offset, NULL, now(), g.generation, l.group_name, NULL)::job_receipts
          FROM unnest(p_letters) u(id)
         CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l
         CROSS JOIN LATERAL job_generation(l.partition_id, l.group_name, l.record_offset) g
         WHERE NOT job_unfinished(l.partition_id, l.group_name, l.record_offset)), '20ms');
END
$$;
