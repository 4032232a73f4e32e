-- claims_fast is the set-based fast path of claim. Each claim has one candidate partition. It
-- is granted if it is the first delivery of its messages and not the last permitted one, the
-- whole batch fits p_bytes, and no pause, limit, delay, abort, gap, replay or earlier ack is in the way. It then
-- leaves the same rows as claim would. Any other claim changes nothing, and the broker sends it to claim.
--
-- It returns one row per granted claim and segment, in no order. A segment that the broker still
-- holds from an earlier claim has no header and data.
--
-- Like append_one, it sets no search_path.
--
-- Locks: the advisory locks of the leases, then cursors, and those of claims_allowed; all are skipped if locked.
-- A cursor that changed after the snapshot has a new ctid, which the UPDATE cannot see. Indexes: those of claim.
CREATE FUNCTION claims_fast(
    p_group text[], p_partition bigint[], p_lease uuid[],
    p_lease_ms  bigint[],   -- 0: the queue's lease_seconds
    p_batch     integer[],
    p_bytes     bigint[],
    p_held_base bigint[], p_held_end bigint[], p_held_size integer[],  -- of the segment that the broker holds, or -1
    p_rated     integer[]   -- null, or the claims, from 1, whose queues probably have a rate; no other is granted under one
) RETURNS TABLE (
    claim integer,  -- from 1
    lease_ms bigint, next_offset bigint, lease_end bigint, last_stable bigint,
    end_offset bigint, base_offset bigint, created_at timestamptz, max_timestamp bigint,
    leader_epoch integer, records integer, size integer, header bytea, data bytea
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
#variable_conflict use_column
DECLARE
    v_claims CONSTANT integer[] := ARRAY(SELECT i FROM generate_subscripts(p_lease, 1) i
                                          WHERE pg_try_advisory_xact_lock(hashtextextended(p_lease[i]::text, 0)));
    v_now    CONSTANT timestamptz := clock_timestamp();
    v_allowed integer[];
BEGIN
    IF p_rated IS NOT NULL THEN
        v_allowed := claims_allowed(p_rated, p_group, p_partition, p_batch);
    END IF;
    RETURN QUERY
    WITH granted AS (
        UPDATE cursors c
           SET committed = NULL, kafka = false, isolated_offset = NULL,
               lease_id = p_lease[i], lease_end = locked.last, lease_until = v_now + q.ms * interval '1 millisecond',
               delivered_to = ARRAY[locked.last], delivered_times = '{1}'
          FROM unnest(v_claims) i
         CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = p_partition[i] LIMIT 1) p
         CROSS JOIN LATERAL (SELECT COALESCE(NULLIF(p_lease_ms[i], 0), x.lease_seconds * 1000::bigint) AS ms,
                                    LEAST(p_batch[i], v_allowed[i], NULLIF(x.max_leased_per_partition, 0)) AS batch,
                                    allows_fast_claims(x) AND COALESCE(v_allowed[i] > 0, NOT has_rates(x))
                                    AND (SELECT b.paused_at IS NOT NULL OR b.protocol = 'none' FROM subscriptions b
                                          WHERE b.queue_id = x.id AND b.group_name = p_group[i]) IS NOT TRUE AS plain
                               FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
         CROSS JOIN LATERAL (SELECT COALESCE(x.open_from, x.end_offset + 1) AS stable, x.last_abort FROM log_txns x
                              WHERE x.partition_id = p_partition[i] ORDER BY x.end_offset DESC LIMIT 1) t
         CROSS JOIN LATERAL (
               SELECT x.ctid, x.next_offset AS first, LEAST(x.next_offset + q.batch, t.stable) - 1 AS last FROM cursors x
                WHERE x.partition_id BETWEEN p_partition[i] AND p_partition[i] AND x.group_name = p_group[i] AND q.plain
                  AND x.next_offset >= p.start_offset AND x.next_offset < t.stable AND x.next_offset > COALESCE(t.last_abort, -1)
                  AND COALESCE(x.lease_until <= v_now, true) AND x.next_offset > ALL (x.delivered_to)
                  AND x.not_before IS NULL  -- so the UPDATE need not set it, which would make PostgreSQL prepare a trigger
                  AND x.acked = '{}' AND x.late_offsets = '{}' AND x.delivery_as_of = x.committed_at AND x.replay_from IS NULL
                  AND (SELECT true FROM leases l WHERE l.id = p_lease[i]) IS NULL  -- not a retry, and not undone
                ORDER BY x.partition_id DESC LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) locked  -- newest version first; see README.md
         CROSS JOIN LATERAL (SELECT x.base_offset, x.end_offset FROM log_segments x
                              WHERE x.partition_id = p_partition[i] AND x.end_offset >= locked.last ORDER BY x.end_offset LIMIT 1) z
         WHERE c.ctid = locked.ctid AND z.base_offset <= locked.last
           AND (z.base_offset <= locked.first OR (
                SELECT min(x.base_offset) <= locked.first AND sum(x.size) <= p_bytes[i] FROM log_segments x
                 WHERE x.partition_id = p_partition[i] AND x.end_offset BETWEEN locked.first AND z.end_offset))
        RETURNING i, q.ms, c.next_offset, c.lease_end, c.lease_until, t.stable, z.end_offset
    ), lease_rows AS (
        INSERT INTO leases (id, group_name, partitions, lease_ms, until, counted_to)
        SELECT p_lease[i], p_group[i], ARRAY[p_partition[i]], g.ms, g.lease_until, ARRAY[g.lease_end] FROM granted g
    )
    SELECT i, g.ms, g.next_offset, g.lease_end, g.stable,
           x.end_offset, x.base_offset, x.created_at, x.max_timestamp, x.leader_epoch, x.records, x.size,
           CASE WHEN NOT x.held THEN x.header END, CASE WHEN NOT x.held THEN x.data END
      FROM granted g
     CROSS JOIN LATERAL (SELECT y.*, (y.base_offset, y.end_offset, y.size) = (p_held_base[i], p_held_end[i], p_held_size[i]) AS held
                           FROM log_segments y
                          WHERE y.partition_id = p_partition[i] AND y.end_offset BETWEEN g.next_offset AND g.end_offset OFFSET 0) x;
    IF v_allowed IS NOT NULL THEN
        PERFORM claims_count(v_allowed, p_group, p_partition, p_lease);
    END IF;
END
$$;
