-- receipts_purge deletes up to p_rows receipts that were settled from p_from on, and more than 15 minutes ago by the database's clock.
-- It returns the number deleted, and in upto the p_from for the next call. Starting there avoids another scan of the dead rows
-- that an open snapshot keeps. complete_batch refuses a snapshot that could still show the lease of such a job.
--
-- It also deletes the rows that receipts_complete has added for acks that never came. A receipt stays while such a lease is live.
--
-- Locks: the rows deleted, skipped if locked. Indexes: job_receipts_settled and the primary keys.
CREATE FUNCTION receipts_purge(p_from timestamptz, p_rows integer, OUT deleted integer, OUT upto timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    WITH purged AS (
        DELETE FROM job_receipts r WHERE r.ctid = ANY (ARRAY(
            SELECT x.ctid FROM job_receipts x WHERE x.settled_at > '-infinity' AND x.settled_at >= p_from AND x.settled_at < now() - interval '15 minutes'
               AND CASE WHEN x.holder ~ '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' THEN (SELECT l.until > now() FROM leases l WHERE l.id = x.holder::uuid) END IS NOT TRUE
             ORDER BY x.settled_at LIMIT p_rows FOR UPDATE SKIP LOCKED))
        RETURNING r.*
    ), unused AS (
        DELETE FROM canceled_deliveries d WHERE d.ctid = ANY (ARRAY(
            SELECT y.ctid FROM purged r
             CROSS JOIN LATERAL (SELECT x.ctid FROM canceled_deliveries x
                                  WHERE x.holder = r.holder AND x.partition_id = r.partition_id AND x.group_name = r.group_name AND x.record_offset = r.record_offset
                                  LIMIT 1 FOR UPDATE SKIP LOCKED) y
             WHERE r.holder IS NOT NULL))
    )
    SELECT count(*), COALESCE(max(r.settled_at), p_from) INTO deleted, upto FROM purged r;
END
$$;
