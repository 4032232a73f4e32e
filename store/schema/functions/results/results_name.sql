-- results_name adds the hashes of their jobs' ids to the results that complete has stored, because SQL cannot read a message.
-- A hash of zeros says that the message is gone, and replaces no other hash. It is idempotent.
--
-- Locks: those rows of job_results, skipped if locked. Index: job_results_pkey.
CREATE FUNCTION results_name(p_partition bigint, p_group text, p_offsets bigint[], p_hashes uuid[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_gone CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
BEGIN
    UPDATE job_results r SET id_hash = u.hash
      FROM unnest(p_offsets, p_hashes) u(o, hash)
     CROSS JOIN LATERAL (SELECT x.ctid FROM job_results x
                          WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset = u.o AND COALESCE(x.id_hash, c_gone) = c_gone
                            FOR NO KEY UPDATE SKIP LOCKED) unnamed
     WHERE r.ctid = unnamed.ctid;
END
$$;
