-- share_lease_many is the set-based fast path of share_apply for an unordered group's pop from many
-- small partitions. It serves the leading candidates that have nothing available, or only new messages
-- that all fit what is left of p_batch and p_bytes. Those must be in PostgreSQL, without gaps or
-- transactions, in a queue without a delay, cumulative acks, a lease limit or a delivery limit of 1. The
-- group must not be paused, and must have none of them canceled. It leases them, and leaves the same
-- state as share_apply would. The broker sends the first candidate that was not served to share_apply.
--
-- It returns a row without a segment for each candidate served, and then their segments. first_offset is
-- null if nothing was leased. lost means that another call holds or has changed the state. due_ms is the
-- time until a lock or delay ends, or null. A call that share_undo has preceded does nothing. It is
-- not retried: after a lost response, the broker undoes it.
--
-- Locks: the call's advisory lock; the subscriptions (shared, skipped if locked) and new rows of
-- share_partitions in ascending partition; then its other rows, skipped if locked; then the lease's row.
-- Indexes: the primary keys.
CREATE FUNCTION share_lease_many(
    p_call uuid, p_group text, p_lease uuid,
    p_partitions bigint[],  -- distinct
    p_batch integer, p_bytes bigint, p_locks_max integer,
    p_lease_ms bigint       -- 0: each queue's lease_seconds
) RETURNS TABLE (
    candidate integer,  -- from 1
    first_offset bigint, last_offset bigint, lost boolean, due_ms bigint,
    end_offset bigint, base_offset bigint, created_at timestamptz, max_timestamp bigint, leader_epoch integer, records integer, size integer,
    header bytea, data bytea
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_now   timestamptz;
    v_given bigint[];
    k       record;  -- arrays with an element per candidate served
BEGIN
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN;
    END IF;
    v_now := clock_timestamp();
    WITH candidates AS MATERIALIZED (
        SELECT u.i, u.id, p.queue_id, s.version, COALESCE(s.reset_id, gen_random_uuid()) AS reset_id, n.first, t.end_offset AS last,
               COALESCE(GREATEST(t.end_offset + 1 - n.first, 0), 0) AS due, LEAST(s.due_at, s.retry_at) AS next_at,
               COALESCE(NULLIF(p_lease_ms, 0), q.lease_seconds * 1000::bigint) AS ms, NOT (q.dlq_disabled AND q.dlq_after_retries_disabled) AS dead_letter,
               b.created_at AS since, COALESCE(s.unfinished, 0) AS unfinished,
               q.plain AND b.created_at IS NOT NULL AND t.open_from IS NULL AND b.paused_at IS NULL AND s.skipped IS NULL
               AND (s.version IS NULL OR s.rejected = 0 AND s.start_offset >= p.start_offset AND (LEAST(s.due_at, s.retry_at) <= v_now) IS NOT TRUE) AS plain
          FROM unnest(p_partitions) WITH ORDINALITY u(id, i)
          LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
          LEFT JOIN LATERAL (SELECT allows_fast_claims(x) AND NOT x.cumulative_ack AS plain, x.lease_seconds, x.dlq_disabled, x.dlq_after_retries_disabled
                               FROM queues x WHERE x.id = p.queue_id LIMIT 1) q ON true
          LEFT JOIN LATERAL (SELECT x.created_at, x.paused_at FROM subscriptions x
                              WHERE x.queue_id = p.queue_id AND x.group_name = p_group AND x.kind = 'unordered' LIMIT 1) b ON true
          LEFT JOIN LATERAL (SELECT x.* FROM share_progress x WHERE x.partition_id = u.id AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1) s ON true
          LEFT JOIN LATERAL (SELECT x.end_offset, x.open_from FROM log_txns x WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
         CROSS JOIN LATERAL (SELECT GREATEST(p.start_offset, COALESCE(s.next_offset,
                                    CASE WHEN b.created_at > '-infinity' THEN first_after(u.id, b.created_at) END)) AS first OFFSET 0) n
    ), sized AS (
        SELECT c.*, bool_and((c.plain AND (c.due = 0 OR g.plain AND c.unfinished + c.due <= p_locks_max)) IS TRUE) OVER so_far AS served,
               COALESCE(sum(g.size) OVER so_far, 0) AS bytes
          FROM (SELECT d.* FROM (SELECT x.*, sum(x.due) OVER (ORDER BY x.i) AS offsets FROM candidates x) d WHERE d.offsets <= p_batch) c
          LEFT JOIN LATERAL (
                SELECT sum(x.size) AS size,
                       min(x.base_offset) <= c.first AND sum(x.records) = c.last + 1 - min(x.base_offset)
                       AND bool_and(CASE get_byte(x.header, 0) WHEN 1 THEN true WHEN 3 THEN get_byte(x.header, 1) = 0 AND get_byte(x.header, 6) & 1 = 0 ELSE false END) AS plain
                  FROM log_segments x WHERE c.due > 0 AND x.partition_id = c.id AND x.end_offset BETWEEN c.first AND c.last) g ON true
        WINDOW so_far AS (ORDER BY c.i)
    )
    SELECT array_agg(r.id ORDER BY r.i) AS ids, array_agg(r.queue_id ORDER BY r.i) AS queues, array_agg(r.version ORDER BY r.i) AS versions,
           array_agg(r.reset_id ORDER BY r.i) AS resets, array_agg(CASE WHEN r.due > 0 THEN r.first END ORDER BY r.i) AS firsts,
           array_agg(r.last ORDER BY r.i) AS lasts, array_agg(r.ms ORDER BY r.i) AS ms, array_agg(r.dead_letter ORDER BY r.i) AS dead_letters,
           array_agg(r.since ORDER BY r.i) AS since, array_agg(r.next_at ORDER BY r.i) AS next_at
      INTO k FROM sized r WHERE r.served AND r.bytes <= p_bytes;

    WITH created AS (
        INSERT INTO share_partitions (partition_id, group_name, queue_id)
        SELECT u.id, p_group, u.queue_id FROM unnest(k.ids, k.queues, k.versions, k.firsts, k.since) u(id, queue_id, version, first, since)
         -- The lock keeps the state from outliving a concurrent deletion of its group.
         CROSS JOIN LATERAL (SELECT FROM subscriptions b
                              WHERE b.queue_id = u.queue_id AND b.group_name = p_group AND b.kind = 'unordered' AND b.created_at = u.since
                                FOR KEY SHARE SKIP LOCKED) subscribed
         WHERE u.first IS NOT NULL AND u.version IS NULL
         ORDER BY u.id
            ON CONFLICT DO NOTHING
        RETURNING partition_id, array_position(k.ids, partition_id) AS i
    ), progress AS (
        INSERT INTO share_progress (partition_id, group_name, reset_id, next_offset, start_offset, unfinished, due_at)
        SELECT c.partition_id, p_group, (k.resets)[i], (k.lasts)[i] + 1, (k.firsts)[i], (k.lasts)[i] + 1 - (k.firsts)[i], v_now + (k.ms)[i] * interval '1 millisecond'
          FROM created c
    )
    SELECT COALESCE(array_agg(c.partition_id), '{}') INTO v_given FROM created c;
    -- A state that has changed has another version or reset_id. After this snapshot, it also has a new
    -- ctid, which the UPDATE cannot see.
    WITH advanced AS (
        UPDATE share_progress s
           SET version = s.version + 1, next_offset = u.last + 1, unfinished = s.unfinished + u.last + 1 - u.first,
               due_at = LEAST(s.due_at, v_now + u.ms * interval '1 millisecond')
          FROM unnest(k.ids, k.versions, k.resets, k.firsts, k.lasts, k.ms) u(id, version, reset_id, first, last, ms)
         CROSS JOIN LATERAL (SELECT x.partition_id FROM share_partitions x
                              WHERE u.first IS NOT NULL AND u.version IS NOT NULL AND x.partition_id = u.id AND x.group_name = p_group
                                FOR UPDATE SKIP LOCKED) locked
         CROSS JOIN LATERAL (SELECT x.ctid FROM share_progress x
                              WHERE x.partition_id = locked.partition_id AND x.group_name = p_group AND x.version = u.version LIMIT 1) seen
         WHERE s.ctid = seen.ctid AND s.version = u.version AND s.reset_id = u.reset_id
        RETURNING s.partition_id
    )
    SELECT v_given || array_agg(a.partition_id) INTO v_given FROM advanced a;

    -- Each partition gets a call of its own, by which share_undo finds its grant.
    WITH given AS MATERIALIZED (
        SELECT u.*, v_now + u.ms * interval '1 millisecond' AS until, ARRAY[[u.first, u.last, 1, 0, 0, 0]] AS grants,
               (left(p_call::text, 24) || right(gen_random_uuid()::text, 12))::uuid AS call
          FROM unnest(k.ids, k.resets, k.firsts, k.lasts, k.ms, k.dead_letters) u(id, reset_id, first, last, ms, dead_letter) WHERE u.id = ANY (v_given)
    ), range_rows AS (
        INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                  deliveries, failures, last_attempt, dead_letter, acked_deliveries)
        SELECT g.id, p_group, g.first, g.last, 'acquired', g.until, p_lease, '00000000-0000-0000-0000-000000000000', 1, 0, false, g.dead_letter, 0 FROM given g
    ), call_rows AS (
        INSERT INTO calls (id, answer) SELECT g.call, jsonb_build_object('reset', g.reset_id, 'grants', jsonb_build_array(g.grants)) FROM given g
    )
    INSERT INTO leases AS l (id, group_name, partitions, lease_ms, until, grants)
    SELECT p_lease, p_group, array_agg(g.id ORDER BY g.id), max(g.ms), max(g.until), jsonb_agg(jsonb_build_array(g.id, g.call, 0, g.reset_id, g.grants))
      FROM given g HAVING count(*) > 0
        ON CONFLICT (id) DO UPDATE
       SET partitions = ARRAY(SELECT DISTINCT unnest(l.partitions || EXCLUDED.partitions) ORDER BY 1), grants = l.grants || EXCLUDED.grants,
           lease_ms = GREATEST(l.lease_ms, EXCLUDED.lease_ms), until = GREATEST(l.until, EXCLUDED.until);

    RETURN QUERY
    WITH served AS MATERIALIZED (
        SELECT u.*, u.id = ANY (v_given) AS given FROM unnest(k.ids, k.firsts, k.lasts, k.ms, k.next_at) WITH ORDINALITY u(id, first, last, ms, next_at, i)
    )
    SELECT r.i::integer, CASE WHEN r.given THEN r.first END, r.last, r.first IS NOT NULL AND NOT r.given,
           LEAST(ceil(EXTRACT(EPOCH FROM r.next_at - v_now) * 1000)::bigint, CASE WHEN r.given THEN r.ms END),
           NULL::bigint, NULL::bigint, NULL::timestamptz, NULL::bigint, NULL::integer, NULL::integer, NULL::integer, NULL::bytea, NULL::bytea
      FROM served r
     UNION ALL
    SELECT r.i::integer, NULL, NULL, NULL, NULL, x.end_offset, x.base_offset, x.created_at, x.max_timestamp, x.leader_epoch, x.records, x.size, x.header, x.data
      FROM served r
     CROSS JOIN LATERAL (SELECT y.* FROM log_segments y WHERE r.given AND y.partition_id = r.id AND y.end_offset BETWEEN r.first AND r.last ORDER BY y.end_offset) x;
END
$$;
