-- share_apply_fast is the set-based fast path of share_apply. It does the work of many share_apply calls, for one group in
-- any partitions of one queue. Each ack of a call completes one range. A call's wants ask for consecutive new records,
-- none of them a last attempt, and the broker has checked their sizes. Only one call per partition has wants.
--
-- A call is served if its partition has no due redelivery and no canceled record ahead, and no pause, limit or key blocks it.
-- In a share group or with order by key, the member must also hold each acknowledged range as a whole. A served call leaves
-- the same rows as share_apply would, so share_apply can retry it. Any other call changes nothing, except
-- that it may create the group's state in the partition.
--
-- It returns a row for each call served, with the partition's state after all the calls. See store.ShareState.
-- share_apply_one has the same rules, so change both.
--
-- Locks: if a state is new, the subscription (shared, skipped if locked) and new rows of share_partitions in ascending
-- partition. With p_wait, the partition's row of share_partitions. Then the calls' advisory locks and share_partitions, both
-- skipped if locked; then those of rates_allow, and rows of leases. Indexes: the primary keys.
CREATE FUNCTION share_apply_fast(
    p_queue       bigint,
    p_group       text,
    p_kind        text,
    p_wait        boolean,    -- all calls have one partition; wait for its lock
    p_rated       boolean,    -- the queue probably has a rate; without this, no want is served under one
    -- One element per call:
    p_call        uuid[],
    p_partition   bigint[],
    p_reset       uuid[],     -- nil if the broker has seen no state
    p_epoch       integer[],
    p_first       bigint[],   -- the proposed offsets
    p_last        bigint[],
    p_latest      bigint[],   -- the highest offset at which the first want may begin
    p_total       integer[],  -- the records of all wants
    p_locks_max   integer[],
    -- Call i has the elements from p_acks[i] to below p_acks[i + 1]:
    p_acks        integer[],
    p_ack_member  text[],
    p_ack_first   bigint[],
    p_ack_last    bigint[],
    -- Likewise for p_wants:
    p_wants       integer[],
    p_member      text[],
    p_session     uuid[],
    p_skip        integer[],  -- the records of the call's earlier wants
    p_records     integer[],
    p_lock_ms     bigint[],
    p_dead_letter boolean[],
    -- Null unless the group keeps order by key. The keys of call i's proposed offsets begin at p_keys_at[i]:
    p_keys_at     integer[],
    p_keys        bigint[]
) RETURNS TABLE (
    call              integer,    -- from 1
    refused           integer[],  -- the indexes in p_ack_member of an unordered group's acks that were not applied
    next_before       bigint,     -- where the first want began
    unfinished_before bigint,
    paused boolean, reset uuid, version bigint, start bigint, next bigint, unfinished bigint, waiting bigint, now timestamptz, due timestamptz,
    stored_epoch integer, log_start bigint, log_end bigint, open_from bigint, last_abort bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_nil    CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_locked integer[];
    v_now    timestamptz;
    v_queue  queues;     -- only with p_rated
    v_jobs   integer[];  -- for each of v_locked, the most records that it takes
    k        record;  -- arrays with an element per call served
BEGIN
    IF c_nil = ANY (p_reset) THEN
        PERFORM share_start(p_queue, p_group, p_kind, ARRAY(SELECT u.id FROM unnest(p_partition, p_reset) u(id, reset) WHERE u.reset = c_nil));
    END IF;
    IF p_wait THEN
        PERFORM FROM share_partitions x WHERE x.partition_id = p_partition[1] AND x.group_name = p_group FOR UPDATE;
    END IF;
    v_locked := ARRAY(
        SELECT i FROM generate_subscripts(p_call, 1) i
         WHERE pg_try_advisory_xact_lock(hashtextextended(p_call[i]::text, 0))
           AND (SELECT true FROM share_partitions x WHERE x.partition_id = p_partition[i] AND x.group_name = p_group FOR UPDATE SKIP LOCKED));
    IF p_keys_at IS NOT NULL THEN
        v_locked := keys_plain_calls(v_locked, p_group, p_partition, p_first, p_last, p_total, p_acks, p_ack_last, p_keys_at, p_keys);
    END IF;
    IF p_rated AND 0 < ANY (p_total) THEN
        SELECT x.* INTO v_queue FROM queues x WHERE x.id = p_queue;
        v_jobs := ARRAY(SELECT LEAST(p_total[i], p_last[i] - p_first[i] + 1) FROM unnest(v_locked) i);
        v_locked := ARRAY(SELECT u.i FROM unnest(v_locked, v_jobs, rates_allow(v_queue, p_group, true, ARRAY(SELECT p_partition[i] FROM unnest(v_locked) i), v_jobs))
                                          u(i, jobs, allowed) WHERE u.allowed = u.jobs);
    END IF;
    v_now := clock_timestamp();

    WITH served AS MATERIALIZED (
        SELECT i, s.ctid AS progress, s.reset_id, s.next_offset, s.unfinished, n.next, p.start_offset AS log_start, a.held, a.applied, a.refused, q.paused, q.epoch, q.dead_letters
          FROM (SELECT x.max_leased, x.leased_max, x.rated, x.cumulative_ack AND p_kind = 'unordered' AS cumulative, b.paused_at IS NOT NULL AS paused,
                       x.dead_letters OR p_kind = 'share' AS dead_letters, (SELECT c.epoch FROM cluster c) AS epoch
                  FROM (SELECT y.deleted_at, y.max_leased, NULLIF(y.max_leased_per_partition, 0) AS leased_max, has_rates(y) AS rated,
                               y.cumulative_ack, keeps_dead_letters(y) AS dead_letters FROM queues y WHERE y.id = p_queue LIMIT 1) x
                 CROSS JOIN LATERAL (SELECT y.kind, y.paused_at, y.key_order FROM subscriptions y
                                      WHERE y.queue_id = p_queue AND y.group_name = p_group AND y.protocol <> 'none' LIMIT 1) b
                 WHERE x.deleted_at IS NULL AND b.kind = p_kind AND b.key_order = (p_keys_at IS NOT NULL) LIMIT 1) q
         CROSS JOIN LATERAL (SELECT unnest(v_locked) WHERE q.epoch IS NOT NULL) l(i)  -- the reference to q makes it the outer side
         CROSS JOIN LATERAL (SELECT x.ctid, x.* FROM share_progress x WHERE x.partition_id = p_partition[i] AND x.group_name = p_group
                              ORDER BY x.version DESC LIMIT 1) s
         CROSS JOIN LATERAL (SELECT x.start_offset FROM log_partitions x WHERE x.id = p_partition[i] LIMIT 1) p
         CROSS JOIN LATERAL (SELECT GREATEST(s.next_offset, LEAST(s.next_offset + p_total[i], p_last[i] + 1)) AS next) n
         CROSS JOIN LATERAL (
               SELECT array_agg(r.ctid) FILTER (WHERE r.ctid IS NOT NULL) AS held, COALESCE(sum(r.records), 0) AS records,
                      array_agg(j - p_acks[i] + 1) FILTER (WHERE r.ctid IS NOT NULL) AS applied, array_agg(j) FILTER (WHERE r.ctid IS NULL) AS refused
                 FROM generate_series(p_acks[i], p_acks[i + 1] - 1) j
                 LEFT JOIN LATERAL (SELECT x.ctid, (x.last_offset - x.first_offset + 1)::integer AS records FROM share_ranges x
                                     WHERE x.partition_id = p_partition[i] AND x.group_name = p_group AND x.last_offset = p_ack_last[j]
                                       AND x.first_offset = p_ack_first[j] AND x.state = 'acquired' AND x.member = p_ack_member[j]
                                       AND x.due_at > v_now AND x.dead_segment IS NULL AND NOT q.cumulative LIMIT 1) r ON true) a
         WHERE (LEAST(s.due_at, s.retry_at) <= v_now) IS NOT TRUE AND s.skipped IS NULL AND s.start_offset >= p.start_offset
           AND (a.refused IS NULL OR p_kind = 'unordered' AND p_keys_at IS NULL)
           AND (p_total[i] = 0
                OR NOT q.paused AND q.max_leased = 0 AND q.epoch = p_epoch[i] AND p_reset[i] IN (c_nil, s.reset_id)
                   AND s.next_offset BETWEEN p_first[i] AND p_latest[i] AND s.unfinished - a.records + n.next - s.next_offset <= p_locks_max[i]
                   AND (s.unfinished - a.records + n.next - s.next_offset > q.leased_max) IS NOT TRUE AND (NOT q.rated OR has_rates(v_queue)))
           AND (SELECT true FROM calls c WHERE c.id = p_call[i]) IS NULL  -- not retried or undone already
    ), wants AS MATERIALIZED (
        SELECT s.i, j, s.reset_id, s.dead_letters, w.first, w.last, v_now + p_lock_ms[j] * interval '1 millisecond' AS until,
               CASE WHEN w.first <= w.last THEN ARRAY[[w.first, w.last, 1, 0, 0, 0]] ELSE '{}' END AS grants
          FROM served s
         CROSS JOIN LATERAL generate_series(p_wants[s.i], p_wants[s.i + 1] - 1) j
         CROSS JOIN LATERAL (SELECT s.next_offset + p_skip[j] AS first, LEAST(s.next_offset + p_skip[j] + p_records[j], s.next) - 1 AS last) w
    ), finished AS (
        DELETE FROM share_ranges r WHERE r.ctid = ANY (ARRAY(SELECT unnest(s.held) FROM served s))
    ), range_rows AS (
        INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                  deliveries, failures, last_attempt, dead_letter, acked_deliveries, keys, keys_from)
        SELECT p_partition[w.i], p_group, w.first, w.last, 'acquired', w.until, p_member[w.j], p_session[w.j],
               1, CASE WHEN p_kind = 'unordered' THEN 0 END, false, p_dead_letter[w.j] AND w.dead_letters, 0,
               p_keys[p_keys_at[w.i] + w.first - p_first[w.i] : p_keys_at[w.i] + w.last - p_first[w.i]], CASE WHEN p_keys_at IS NOT NULL THEN w.first END
          FROM wants w WHERE w.first <= w.last
    ), lease_rows AS (
        INSERT INTO leases AS l (id, group_name, partitions, lease_ms, until, grants)
        SELECT w.member::uuid, p_group, array_agg(w.partition), max(p_lock_ms[w.j]), max(w.until),
               jsonb_agg(jsonb_build_array(w.partition, p_call[w.i], w.j - p_wants[w.i], w.reset_id, w.grants))
          FROM (SELECT x.*, p_member[x.j] COLLATE "C" AS member, p_partition[x.i] AS partition FROM wants x
                 WHERE p_kind = 'unordered' AND x.first <= x.last ORDER BY member, partition) w
         GROUP BY w.member
            ON CONFLICT (id) DO UPDATE
           SET partitions = ARRAY(SELECT DISTINCT unnest(l.partitions || EXCLUDED.partitions) ORDER BY 1), grants = l.grants || EXCLUDED.grants,
               lease_ms = GREATEST(l.lease_ms, EXCLUDED.lease_ms), until = GREATEST(l.until, EXCLUDED.until)
    ), call_rows AS (
        INSERT INTO calls (id, answer)
        SELECT p_call[s.i], jsonb_build_object(
                   'reset', s.reset_id, 'paused', s.paused, 'grants', ARRAY(SELECT to_jsonb(w.grants) FROM wants w WHERE p_total[s.i] > 0 AND w.i = s.i),
                   'keyOrder', p_keys_at IS NOT NULL, 'finished', CASE WHEN p_kind = 'unordered' THEN s.applied END,
                   'acked', array_fill(true, ARRAY[CASE WHEN p_kind = 'unordered' THEN 0 ELSE p_acks[s.i + 1] - p_acks[s.i] END]))
          FROM served s
    )
    SELECT array_agg(s.i) AS calls, array_agg(s.progress) AS progress, array_agg(s.next_offset) AS next_before, array_agg(s.unfinished) AS unfinished,
           array_agg(s.next) AS next, array_agg(s.held IS NOT NULL) AS acked, array_agg(s.log_start) AS log_start,
           bool_or(s.paused) AS paused, max(s.epoch) AS epoch, (SELECT array_agg(j) FROM served x, unnest(x.refused) j) AS refused
      INTO k FROM served s;
    IF has_rates(v_queue) AND k.calls IS NOT NULL THEN
        PERFORM rates_count(v_queue, p_group, array_agg(p_partition[u.i]), array_agg((u.next - u.next_before)::integer))
           FROM unnest(k.calls, k.next_before, k.next) u(i, next_before, next);
    END IF;

    RETURN QUERY
    WITH saved AS (
        UPDATE share_progress s
           SET version = s.version + u.calls, next_offset = u.next, acked_at = CASE WHEN u.acked THEN v_now ELSE s.acked_at END,
               (start_offset, unfinished, due_at) = (
                   SELECT COALESCE(min(r.first_offset), u.next), COALESCE(sum((r.last_offset - r.first_offset + 1)::integer), 0), min(r.due_at)
                     FROM share_ranges r
                    WHERE r.partition_id = s.partition_id AND r.group_name = p_group AND r.last_offset >= s.start_offset AND r.last_offset < u.next)
          FROM (SELECT x.progress, count(*) AS calls, array_agg(x.n::integer) AS positions, max(x.next) AS next, bool_or(x.acked) AS acked
                  FROM unnest(k.progress, k.next, k.acked) WITH ORDINALITY x(progress, next, acked, n) GROUP BY x.progress) u
         WHERE s.ctid = u.progress
        RETURNING s.*, u.positions
    )
    SELECT k.calls[n], k.refused, k.next_before[n], k.unfinished[n], k.paused, s.reset_id, s.version,
           GREATEST(k.log_start[n], LEAST(s.start_offset, s.retry_from)), s.next_offset, s.unfinished, s.retries, v_now, LEAST(s.due_at, s.retry_at),
           k.epoch, k.log_start[n], COALESCE(t.end_offset + 1, 0), t.open_from, t.last_abort
      FROM saved s
      LEFT JOIN LATERAL (SELECT x.end_offset, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = s.partition_id
                          ORDER BY x.end_offset DESC LIMIT 1) t ON true
     CROSS JOIN LATERAL unnest(s.positions) n;
END
$$;
