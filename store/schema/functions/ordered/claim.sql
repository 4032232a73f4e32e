-- claim leases an ordered group's next messages from up to p_most of the candidate partitions p_partitions. It takes the
-- candidates in the given order, and stops at the first that has messages but cannot join the lease, so none is overtaken.
--
-- For a leased partition it returns one row per segment of the batch. All batches together hold at most
-- p_batch offsets and p_bytes bytes, but at least one segment. For a refused candidate it returns one row:
--   nothing   there are no messages, or the partition has a held job
--   later     a lease or a delay lasts for another until_ms
--   busy      another call holds the lock of the cursor or of the subscription
--   gone      the partition does not exist
--   unknown   the group has neither a cursor here nor an ordered subscription to the queue, or subscribe has yet to decide its order
--   paused    the group is paused in the queue
--   limited   the group has leased as many messages of the queue as max_leased allows
--   rate, partition_rate   maxRate or maxRatePerPartition allows the next job only after until_ms
-- The caller should offer a candidate without any row again.
--
-- A retry with the same p_lease waits for the first attempt and returns what is still leased.
-- A lease ends below the last stable offset, but may cover markers and aborted records. A partition's replays
-- have rows of dead_segments, after those of the other partitions.
--
-- Locks: the lease's advisory lock; those of claim_plain or of claim_each; a row in leases.
-- Indexes: cursor_replays_leased and the primary keys.
CREATE FUNCTION claim(
    p_group      text,
    p_partitions bigint[],
    p_most       integer,
    p_batch      integer,
    p_bytes      bigint,
    p_lease      uuid,
    p_lease_ms   bigint,   -- null: each queue's lease_seconds
    p_confirm    boolean,  -- a last permitted delivery counts only after lease_confirm
    p_many       boolean   -- try the fast path first
) RETURNS TABLE (
    partition_id  bigint,
    refusal       text,
    until_ms      bigint,    -- from now; only for a leased partition and with 'later' or a rate
    next_offset   bigint,
    lease_end     bigint,
    acked         bigint[],
    end_offset    bigint,
    base_offset   bigint,
    created_at    timestamptz,
    max_timestamp bigint,
    leader_epoch  integer,
    records       integer,
    size          integer,
    header        bytea,
    data          bytea,
    delivered_to    bigint[],  -- as in cursors; only in the last row of a partition
    delivered_times integer[],
    last_stable     bigint,
    aborted         bigint[],  -- of aborted_transactions; only in the last row of a partition
    uncounted       boolean,   -- the delivery waits for lease_confirm
    expired_to      bigint[],  -- as in cursors; only in the last row of a partition
    replays         bigint[]   -- in a lease of replays: the offset, deliveries and expired leases of each that the segment holds
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_given      bigint[];
    v_counted_to bigint[];
    r            record;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_lease::text, 0));
    SELECT l.partitions, l.counted_to INTO v_given, v_counted_to FROM leases l WHERE l.id = p_lease;
    IF NOT FOUND THEN
        IF p_many THEN
            r := claim_plain(p_group, p_partitions, p_most, p_batch, p_bytes, p_lease, p_lease_ms);
            v_given := r.given;
        END IF;
        IF v_given IS NULL THEN
            r := claim_each(p_group, p_partitions, p_most, p_batch, p_bytes, p_lease, p_lease_ms, p_confirm);
        END IF;
        FOR i IN 1 .. COALESCE(cardinality(r.refused), 0) LOOP
            partition_id := r.refused[i];
            refusal := CASE WHEN r.refused_until[i] = 'infinity' THEN 'nothing' ELSE r.refusals[i] END;
            until_ms := ceil(EXTRACT(EPOCH FROM NULLIF(r.refused_until[i], 'infinity') - clock_timestamp()) * 1000);
            RETURN NEXT;
        END LOOP;
        v_given := r.given;
        v_counted_to := r.counted_to;
        IF v_given = '{}' THEN
            RETURN;
        ELSIF cardinality(v_given) > 1 THEN  -- the lease's later calls lock its cursors in this order
            SELECT array_agg(u.id ORDER BY u.id), array_agg(u.last ORDER BY u.id) INTO v_given, v_counted_to
              FROM unnest(r.given, r.counted_to) u(id, last);
        END IF;
        INSERT INTO leases (id, group_name, partitions, lease_ms, until, counted_to)
        VALUES (p_lease, p_group, v_given, r.lease_ms, r.until, v_counted_to);
    END IF;
    RETURN QUERY
    SELECT c.partition_id, NULL::text, ceil(EXTRACT(EPOCH FROM c.lease_until - clock_timestamp()) * 1000)::bigint,
           c.next_offset, c.lease_end, c.acked,
           x.end_offset, x.base_offset, x.created_at, x.max_timestamp, x.leader_epoch, x.records, x.size, x.header, x.data,
           CASE WHEN x.end_offset = z.end_offset THEN c.delivered_to END,
           CASE WHEN x.end_offset = z.end_offset THEN c.delivered_times END,
           COALESCE(t.open_from, t.end_offset + 1),
           CASE WHEN x.end_offset = z.end_offset AND t.last_abort >= c.next_offset
                THEN aborted_transactions(u.id, c.next_offset, z.end_offset) END,
           v_counted_to[array_position(v_given, u.id)] IS NULL,
           CASE WHEN x.end_offset = z.end_offset THEN c.expired_to END, NULL::bigint[]
      FROM unnest(v_given) u(id)
     CROSS JOIN LATERAL (SELECT y.* FROM cursors y WHERE y.partition_id = u.id AND y.group_name = p_group LIMIT 1) c
     CROSS JOIN LATERAL (SELECT y.end_offset, y.open_from, y.last_abort FROM log_txns y
                          WHERE y.partition_id = u.id ORDER BY y.end_offset DESC LIMIT 1) t
     CROSS JOIN LATERAL (SELECT y.end_offset FROM log_segments y
                          WHERE y.partition_id = u.id AND y.end_offset >= c.lease_end ORDER BY y.end_offset LIMIT 1) z
     CROSS JOIN LATERAL (SELECT y.* FROM log_segments y WHERE y.partition_id = u.id
                            AND y.end_offset >= c.next_offset AND y.end_offset <= z.end_offset OFFSET 0) x
     WHERE c.lease_id = p_lease AND c.lease_end >= 0
     ORDER BY u.id, x.end_offset;
    IF (-1 = ANY (v_counted_to)) IS FALSE THEN
        RETURN;
    END IF;
    RETURN QUERY
    SELECT c.partition_id, NULL::text, ceil(EXTRACT(EPOCH FROM c.lease_until - clock_timestamp()) * 1000)::bigint, c.replay_from, c.lease_end, NULL::bigint[],
           COALESCE(x.last_offset, x.end_offset), x.base_offset, x.created_at, x.max_timestamp, x.leader_epoch, x.records, x.size, x.header, x.data,
           NULL::bigint[], NULL::integer[], c.next_offset, NULL::bigint[], v_counted_to[array_position(v_given, u.id)] IS NULL, NULL::bigint[], s.replays
      FROM unnest(v_given) u(id)
     CROSS JOIN LATERAL (SELECT y.* FROM cursors y WHERE y.partition_id = u.id AND y.group_name = p_group LIMIT 1) c
     CROSS JOIN LATERAL (SELECT y.dead_segment, array_agg(ARRAY[y.record_offset, y.deliveries, y.expired_leases] ORDER BY y.record_offset) AS replays
                           FROM leased_replays(p_lease, u.id) y GROUP BY y.dead_segment) s
     CROSS JOIN LATERAL (SELECT y.* FROM dead_segments y WHERE y.partition_id = u.id AND y.end_offset = s.dead_segment LIMIT 1) x
     WHERE c.lease_id = p_lease
     ORDER BY u.id, x.end_offset;
END
$$;
