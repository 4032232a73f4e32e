-- cursors_create creates the missing cursors of claims that claims_fast will then grant. The
-- group must start at the partition's first message. It leaves the same rows as claim would.
--
-- Locks: the advisory locks of the leases and of the groups (shared, as in group_lock), and the
-- subscriptions (shared), all skipped if locked; then new cursors in ascending partition. An insert
-- waits for the commit of another insert of the same cursor, so the caller must hold no cursor.
-- Indexes: the primary keys.
CREATE FUNCTION cursors_create(p_group text[], p_partition bigint[], p_lease uuid[], p_batch integer[], p_bytes bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of)
    SELECT p_partition[i], p_group[i], p.start_offset, false, v_now, v_now
      FROM generate_subscripts(p_partition, 1) i
     CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x
                          WHERE x.id = p_partition[i]
                            AND (SELECT true FROM cursors c WHERE c.partition_id = p_partition[i] AND c.group_name = p_group[i]) IS NULL
                            AND (SELECT true FROM leases l WHERE l.id = p_lease[i]) IS NULL LIMIT 1) p
     CROSS JOIN LATERAL (SELECT LEAST(p.start_offset + p_batch[i] - 1, x.end_offset) AS last, COALESCE(x.open_from, x.last_abort) AS txn
                           FROM log_txns x WHERE x.partition_id = p_partition[i] ORDER BY x.end_offset DESC LIMIT 1) t
     CROSS JOIN LATERAL (SELECT x.base_offset, x.end_offset, COALESCE(x.merged_times[1], x.created_at) AS created_at FROM log_segments x
                          WHERE x.partition_id = p_partition[i] AND x.end_offset >= p.start_offset ORDER BY x.end_offset LIMIT 1) f
     CROSS JOIN LATERAL (
           SELECT FROM subscriptions b
            WHERE b.queue_id = p.queue_id AND b.group_name = p_group[i] AND b.kind = 'ordered' AND b.created_at < f.created_at AND b.paused_at IS NULL
              AND t.txn IS NULL AND f.base_offset <= p.start_offset
              AND (f.end_offset >= t.last OR (
                   SELECT z.base_offset <= t.last AND p_bytes[i] >= (
                              SELECT sum(x.size) FROM log_segments x WHERE x.partition_id = p_partition[i] AND x.end_offset BETWEEN p.start_offset AND z.end_offset)
                     FROM log_segments z WHERE z.partition_id = p_partition[i] AND z.end_offset >= t.last ORDER BY z.end_offset LIMIT 1))
              AND (SELECT allows_fast_claims(q) AND NOT has_start_limits(q) FROM queues q WHERE q.id = p.queue_id)
              AND pg_try_advisory_xact_lock(hashtextextended(p_lease[i]::text, 0))
              AND pg_try_advisory_xact_lock_shared(hashtextextended(p_group[i], hashtext(current_schema())))
              FOR KEY SHARE SKIP LOCKED) subscribed
     ORDER BY 1, 2
        ON CONFLICT DO NOTHING;
END
$$;
