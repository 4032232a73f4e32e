-- claim_4 leases a group's next messages from at most p_most candidate partitions.
--
-- For a leased partition it returns one row with status 0 per segment of the batch. All
-- batches together hold at most p_batch offsets and p_bytes bytes, but at least one segment.
-- For a refused candidate it returns one row with the status:
--   1 there are no messages
--   2 a lease or a delay lasts for another until_ms
--   3 another call holds the lock of the cursor or of the subscription
--   4 the partition does not exist
--   5 the group has neither a cursor here nor an ordered subscription to the queue
--   6 the group is paused in the queue
--   7 the group has leased as many messages of the queue as max_leased allows
-- The caller should offer a candidate without any row again.
--
-- With max_deliveries, a message's last permitted delivery is isolated: it is the only
-- message of its lease. If that delivery does not complete it, the next claim dead-letters
-- it. So a message is never dead-lettered because a neighbour crashed the consumer.
-- With p_confirm, that delivery counts only after lease_confirm_1.
--
-- A retry with the same p_lease waits for the first attempt and returns what is still leased.
-- A lease ends below the last stable offset, but may cover markers and aborted records.
-- A group without a cursor starts at the first segment stored after it subscribed.
--
-- Locks: the lease's advisory lock; that of leases_left_1 for at most one queue; cursors in ascending
-- partition, and the subscription (shared) of a new one, all skipped if locked; then dead_segments or a row in leases.
-- Indexes: log_partitions_pkey, queues_pkey,
-- subscriptions_pkey, log_txns_pkey, cursors_pkey, log_segments_pkey, leases_pkey.
CREATE FUNCTION claim_4(
    p_group      text,
    p_partitions bigint[],   -- ascending
    p_most       integer,
    p_batch      integer,
    p_bytes      bigint,
    p_lease      uuid,
    p_lease_ms   bigint,     -- null: each queue's lease_seconds
    p_confirm    boolean
) RETURNS TABLE (
    partition_id  bigint,
    status        smallint,
    until_ms      bigint,    -- from now; only with status 0 and 2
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
    uncounted       boolean,   -- the delivery waits for lease_confirm_1
    expired_to      bigint[]   -- as in cursors; only in the last row of a partition
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_expiries_max CONSTANT integer := 100;
    v_given  bigint[] := '{}';
    v_counted_to bigint[];
    v_counts boolean;
    v_until  timestamptz;
    v_last   bigint;   -- end of the last segment taken
    v_wait   timestamptz;
    v_ripe   timestamptz;  -- later messages are still delayed
    v_ms     bigint;
    v_most_ms bigint := 0;
    v_latest timestamptz;
    v_offsets integer := p_batch;
    v_bytes  bigint := p_bytes;
    v_first  boolean := true;
    v_cursor cursors;
    v_count  bigint;   -- deliveries so far of the first message
    v_isolate boolean;
    v_locked  boolean := false;  -- a cursor or a limit
    v_limited bigint;            -- the queue whose limit is locked
    v_left    integer;           -- of that limit
    v_most    integer;           -- offsets from this partition
    k        record;
    s        record;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_lease::text, 0));
    SELECT l.partitions, l.counted_to INTO v_given, v_counted_to FROM leases l WHERE l.id = p_lease;
    IF NOT FOUND THEN
        v_given := '{}';
        -- An isolated delivery goes first, or busy partitions before it would starve it.
        IF cardinality(p_partitions) > 1 THEN
            p_partitions := COALESCE((
                SELECT ARRAY[u.id] FROM unnest(p_partitions) u(id)
                 WHERE (SELECT CASE WHEN c.next_offset <= ANY (c.delivered_to)
                                     AND COALESCE(GREATEST(c.lease_until, c.not_before) <= clock_timestamp(), true)
                                    THEN NULLIF(delivery_count_1(c, c.next_offset), 0) + 1 >= (
                                         SELECT NULLIF(q.max_deliveries, 0) FROM queues q
                                          WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id)) END
                          FROM cursors c WHERE c.partition_id = u.id AND c.group_name = p_group)
                 LIMIT 1), p_partitions);
        END IF;
        FOR k IN
            SELECT u.id, p.queue_id, p.start_offset, q.id IS NOT NULL AND q.deleted_at IS NULL AS there, q.lease_seconds, q.delay_seconds,
                   q.max_deliveries, q.max_leased, c.next_offset AS at, GREATEST(c.lease_until, c.not_before) AS held,
                   b.created_at AS since, b.paused_at, t.stable
              FROM unnest(p_partitions) u(id)
              LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
              LEFT JOIN LATERAL (SELECT x.id, x.deleted_at, x.lease_seconds, x.delay_seconds, x.max_deliveries, x.max_leased FROM queues x
                                  WHERE x.id = p.queue_id LIMIT 1) q ON true
              LEFT JOIN LATERAL (SELECT x.next_offset, x.lease_until, x.not_before FROM cursors x
                                  WHERE x.partition_id = u.id AND x.group_name = p_group LIMIT 1) c ON true
              LEFT JOIN LATERAL (SELECT x.created_at, x.paused_at FROM subscriptions x
                                  WHERE x.queue_id = p.queue_id AND x.group_name = p_group AND x.kind = 'ordered' LIMIT 1) b ON true
              LEFT JOIN LATERAL (SELECT COALESCE(x.open_from, x.end_offset + 1) AS stable FROM log_txns x WHERE x.partition_id = u.id
                                  ORDER BY x.end_offset DESC LIMIT 1) t ON true
        LOOP
            partition_id := k.id;
            until_ms := NULL;
            -- Skip partitions without messages before taking any lock.
            status := CASE WHEN NOT k.there THEN 4
                           WHEN k.at IS NULL AND k.since IS NULL THEN 5
                           WHEN k.paused_at IS NOT NULL THEN 6
                           WHEN k.held > clock_timestamp() THEN 2 END;
            IF status IS NULL THEN
                next_offset := GREATEST(k.start_offset, CASE
                    WHEN k.at IS NOT NULL THEN k.at
                    WHEN k.since = '-infinity' THEN k.start_offset
                    ELSE first_after_2(k.id, k.since) END);
                IF k.stable IS NULL OR next_offset >= k.stable THEN
                    status := 1;
                END IF;
            END IF;
            IF status IS NULL AND k.max_leased > 0 THEN
                IF k.queue_id IS DISTINCT FROM v_limited THEN
                    CONTINUE WHEN v_locked;  -- waiting could deadlock
                    v_left := leases_left_1(k.queue_id, p_group, k.max_leased, p_partitions);
                    v_limited := k.queue_id;
                    v_locked := true;
                END IF;
                status := CASE WHEN v_left <= 0 THEN 7 END;
            END IF;
            IF status IS NOT NULL THEN
                IF status = 2 THEN
                    until_ms := ceil(EXTRACT(EPOCH FROM k.held - clock_timestamp()) * 1000);
                END IF;
                next_offset := NULL;
                RETURN NEXT;
                CONTINUE;
            END IF;

            -- Lock the cursor and check again.
            v_locked := true;
            IF k.at IS NULL THEN
                -- The lock keeps the cursor from outliving a concurrent deletion of its group.
                INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of)
                SELECT k.id, p_group, claim_4.next_offset, false, now.at, now.at FROM subscriptions b, clock_timestamp() now(at)
                 WHERE b.queue_id = k.queue_id AND b.group_name = p_group AND b.kind = 'ordered' AND b.created_at = k.since
                   FOR KEY SHARE OF b SKIP LOCKED
                ON CONFLICT DO NOTHING;
            END IF;
            SELECT c.* INTO v_cursor FROM cursors c
             WHERE c.partition_id = k.id AND c.group_name = p_group
               FOR NO KEY UPDATE SKIP LOCKED;
            IF NOT FOUND THEN
                status := 3;
                next_offset := NULL;
                RETURN NEXT;
                CONTINUE;
            END IF;
            next_offset := GREATEST(v_cursor.next_offset, k.start_offset);
            IF v_cursor.delivery_as_of IS DISTINCT FROM v_cursor.committed_at THEN
                v_cursor := delivery_reset_2(v_cursor);
            END IF;
            -- Skip segments that compaction removed, and completed messages after a gap.
            LOOP
                SELECT x.base_offset INTO v_last FROM log_segments x
                 WHERE x.partition_id = k.id AND x.end_offset >= next_offset
                 ORDER BY x.end_offset LIMIT 1;
                next_offset := GREATEST(next_offset, v_last);
                EXIT WHEN next_offset <> ALL (v_cursor.acked);
                next_offset := next_offset + 1;
                -- Store the progress even if nothing is left to lease.
                IF next_offset <> ALL (v_cursor.acked) THEN
                    UPDATE cursors c
                       SET next_offset = claim_4.next_offset,
                           acked = ARRAY(SELECT a FROM unnest(c.acked) a WHERE a >= claim_4.next_offset ORDER BY a)
                     WHERE c.partition_id = k.id AND c.group_name = p_group;
                END IF;
            END LOOP;
            v_last := NULL;
            v_wait := GREATEST(v_cursor.lease_until, v_cursor.not_before);
            IF v_wait IS NULL OR v_wait <= clock_timestamp() THEN
                v_wait := NULL;
                v_count := CASE WHEN k.max_deliveries > 0 THEN delivery_count_1(v_cursor, next_offset) END;
                v_isolate := COALESCE(v_count + 1 >= k.max_deliveries, false);
                IF v_isolate THEN
                    CONTINUE WHEN v_given <> '{}';
                    IF v_count >= k.max_deliveries AND v_cursor.isolated_offset = next_offset THEN
                        PERFORM acks_apply_3(jsonb_build_array(jsonb_build_object(
                            'group', p_group, 'partition', k.id, 'offsets', ARRAY[next_offset], 'outcomes', ARRAY[4]
                        )), 2147483647);
                        RETURN;  -- no cursor may be locked after dead_segments
                    END IF;
                    v_offsets := 1;
                ELSIF v_given = '{}' THEN
                    v_offsets := p_batch;
                END IF;
                v_most := LEAST(v_offsets, CASE WHEN k.queue_id = v_limited THEN v_left END);
                FOR s IN SELECT x.end_offset, x.base_offset, x.size, x.created_at, x.merged_offsets, x.merged_times FROM log_segments x
                          WHERE x.partition_id = k.id AND x.end_offset >= next_offset
                          ORDER BY x.end_offset
                LOOP
                    EXIT WHEN GREATEST(s.base_offset, next_offset) >= k.stable;
                    v_ripe := CASE WHEN k.delay_seconds > 0 THEN clock_timestamp() - make_interval(secs => k.delay_seconds) END;
                    IF s.created_at > v_ripe THEN
                        s.created_at := COALESCE(merged_time_at(s.merged_offsets, s.merged_times, next_offset), s.created_at);
                        v_wait := s.created_at + make_interval(secs => k.delay_seconds);
                        EXIT WHEN s.created_at > v_ripe;
                        s.end_offset := LEAST(s.end_offset, merged_offset_after(s.merged_offsets, s.merged_times, v_ripe) - 1);
                    END IF;
                    EXIT WHEN NOT v_first AND s.size > v_bytes
                           OR v_last IS NOT NULL AND s.base_offset >= next_offset + v_most;
                    v_bytes := v_bytes - s.size;
                    v_first := false;
                    v_last := s.end_offset;
                    EXIT WHEN v_last >= next_offset + v_most - 1 OR v_wait IS NOT NULL;
                END LOOP;
                IF v_last IS NULL AND v_wait IS NULL AND NOT v_first AND s.size > v_bytes THEN
                    EXIT;  -- the byte limit is reached
                END IF;
            END IF;
            IF v_last IS NULL THEN
                status := CASE WHEN v_wait IS NULL THEN 1 ELSE 2 END;
                until_ms := ceil(EXTRACT(EPOCH FROM v_wait - clock_timestamp()) * 1000);
                next_offset := NULL;
                RETURN NEXT;
                CONTINUE;
            END IF;

            lease_end := LEAST(v_last, next_offset + v_most - 1, k.stable - 1);
            v_left := v_left - CASE WHEN k.queue_id = v_limited THEN (lease_end - next_offset + 1)::integer ELSE 0 END;
            v_offsets := v_offsets - (lease_end - next_offset + 1)::integer;
            v_ms := COALESCE(p_lease_ms, k.lease_seconds * 1000::bigint);
            v_until := clock_timestamp() + v_ms * interval '1 millisecond';
            v_most_ms := GREATEST(v_most_ms, v_ms);
            v_latest := GREATEST(v_latest, v_until);
            v_counts := NOT (v_isolate AND p_confirm);
            UPDATE cursors c
               SET next_offset = claim_4.next_offset, committed = NULL, kafka = false,
                   acked = ARRAY(SELECT a FROM unnest(v_cursor.acked) a WHERE a >= claim_4.next_offset ORDER BY a),
                   lease_id = p_lease, lease_end = claim_4.lease_end, lease_until = v_until,
                   not_before = CASE WHEN claim_4.next_offset <= ANY (c.delivered_to) THEN c.not_before END,  -- for group_lag_3
                   (delivered_to, delivered_times) = (
                       SELECT array_agg(g.upto ORDER BY g.upto), array_agg(g.times ORDER BY g.upto)
                         FROM (SELECT d.upto, LEAST(sum(d.times), 2147483647)::integer AS times
                                 FROM unnest(v_cursor.delivered_to || claim_4.lease_end, v_cursor.delivered_times || v_counts::integer) d(upto, times)
                                WHERE d.upto >= claim_4.next_offset GROUP BY d.upto) g),
                   isolated_offset = CASE WHEN v_isolate AND v_counts THEN claim_4.next_offset END,
                   late_offsets = ARRAY(SELECT o FROM unnest(v_cursor.late_offsets) o WHERE o > claim_4.lease_end ORDER BY o),
                   expired_to = ARRAY(SELECT o FROM unnest(v_cursor.expired_to || v_cursor.lease_end) o WHERE o >= claim_4.next_offset
                                       ORDER BY o DESC LIMIT c_expiries_max),
                   delivery_as_of = c.committed_at
             WHERE c.partition_id = k.id AND c.group_name = p_group;
            v_given := v_given || k.id;
            v_counted_to := array_append(v_counted_to, CASE WHEN v_counts THEN lease_end END);
            EXIT WHEN cardinality(v_given) = p_most OR v_offsets <= 0 OR v_bytes <= 0;
        END LOOP;
        IF v_given = '{}' THEN
            RETURN;
        END IF;
        INSERT INTO leases (id, group_name, partitions, lease_ms, until, counted_to)
        VALUES (p_lease, p_group, v_given, v_most_ms, v_latest, v_counted_to);
    END IF;
    RETURN QUERY
    SELECT c.partition_id, 0::smallint, ceil(EXTRACT(EPOCH FROM c.lease_until - clock_timestamp()) * 1000)::bigint,
           c.next_offset, c.lease_end, c.acked,
           x.end_offset, x.base_offset, x.created_at, x.max_timestamp, x.leader_epoch, x.records, x.size, x.header, x.data,
           CASE WHEN x.end_offset = z.end_offset THEN c.delivered_to END,
           CASE WHEN x.end_offset = z.end_offset THEN c.delivered_times END,
           COALESCE(t.open_from, t.end_offset + 1),
           CASE WHEN x.end_offset = z.end_offset AND t.last_abort >= c.next_offset
                THEN aborted_transactions(u.id, c.next_offset, z.end_offset) END,
           v_counted_to[array_position(v_given, u.id)] IS NULL,
           CASE WHEN x.end_offset = z.end_offset THEN c.expired_to END
      FROM unnest(v_given) u(id)
     CROSS JOIN LATERAL (SELECT y.* FROM cursors y WHERE y.partition_id = u.id AND y.group_name = p_group LIMIT 1) c
     CROSS JOIN LATERAL (SELECT y.end_offset, y.open_from, y.last_abort FROM log_txns y
                          WHERE y.partition_id = u.id ORDER BY y.end_offset DESC LIMIT 1) t
     CROSS JOIN LATERAL (SELECT y.end_offset FROM log_segments y
                          WHERE y.partition_id = u.id AND y.end_offset >= c.lease_end ORDER BY y.end_offset LIMIT 1) z
     CROSS JOIN LATERAL (SELECT y.* FROM log_segments y WHERE y.partition_id = u.id
                            AND y.end_offset >= c.next_offset AND y.end_offset <= z.end_offset OFFSET 0) x
     WHERE c.lease_id = p_lease
     ORDER BY u.id, x.end_offset;
END
$$;
