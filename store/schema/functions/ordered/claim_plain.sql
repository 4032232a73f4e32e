-- claim_plain is the set-based fast path of claim_each. It applies if each candidate that the claim reaches
-- is leased, delayed, finished, or due for a first delivery that is not the last permitted one, with no pause, limit,
-- delay, abort, gap, replay or earlier ack in the way, and if the batches fit p_bytes. It then leaves the same rows as
-- claim_each would. Otherwise it changes nothing, and given is null.
--
-- A candidate whose cursor is locked or has just changed is refused as busy. Unlike in claim_each, its share
-- of p_batch does not pass to later candidates.
--
-- Locks: those of rates_allow; the subscriptions (shared, skipped if locked) and new cursors in ascending partition; then other cursors,
-- skipped if locked. Indexes: the primary keys.
CREATE FUNCTION claim_plain(
    p_group text, p_partitions bigint[], p_most integer, p_batch integer, p_bytes bigint, p_lease uuid, p_lease_ms bigint,
    OUT given bigint[], OUT counted_to bigint[], OUT lease_ms bigint, OUT until timestamptz,
    OUT refused bigint[], OUT refusals text[], OUT refused_until timestamptz[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now    CONSTANT timestamptz := clock_timestamp();
    v_leased bigint[];
    v_queue  queues;     -- only if it has a rate
    v_jobs   integer[];  -- for that rate, by candidate
    k        record;  -- arrays with an element per candidate that the claim reaches
BEGIN
    WITH candidates AS MATERIALIZED (
        SELECT c.*, CASE WHEN c.refusal IS NULL THEN LEAST(c.stable - c.first, partition_batch(c.leased_max, c.rated, p_batch, p_most)) ELSE 0 END AS due
          FROM ordered_candidates(p_group, p_partitions, v_now) c
    ), reached AS (
        SELECT r.*, CASE WHEN r.due > 0 THEN r.first + LEAST(r.due, p_batch - r.offsets_before) - 1 END AS last
          FROM (SELECT c.*, (sum(c.due) OVER so_far)::bigint - c.due AS offsets_before, count(*) FILTER (WHERE c.due > 0) OVER so_far - (c.due > 0)::integer AS before
                  FROM candidates c WINDOW so_far AS (ORDER BY c.i)) r
         WHERE r.offsets_before < p_batch AND r.before < p_most
    )
    SELECT bool_and(r.refusal IS NOT NULL OR (
               r.plain_queue AND r.first > COALESCE(r.last_abort, -1)
               AND r.undelivered AND r.plain_cursor AND s.base_offset <= r.first AND z.base_offset <= r.last) IS TRUE)
           AND COALESCE(sum(s.size), 0) < p_bytes AS plain, bool_or(r.rated) AS rated,
           (SELECT min(c.queue_id) = max(c.queue_id) FROM candidates c) AS one_queue,
           array_agg(r.id ORDER BY r.i) AS ids, array_agg(r.queue_id ORDER BY r.i) AS queues, array_agg(r.cursor_row ORDER BY r.i) AS cursor_rows,
           array_agg(r.since ORDER BY r.i) AS since, array_agg(r.first ORDER BY r.i) AS firsts, array_agg(r.last ORDER BY r.i) AS lasts,
           array_agg(COALESCE(p_lease_ms, r.lease_seconds * 1000::bigint) ORDER BY r.i) AS ms,
           array_agg(r.refusal ORDER BY r.i) AS refusals, array_agg(CASE WHEN r.refusal = 'later' THEN r.held_until END ORDER BY r.i) AS held
      INTO k
      FROM reached r
      LEFT JOIN LATERAL (SELECT x.base_offset, x.end_offset FROM log_segments x WHERE x.partition_id = r.id AND x.end_offset >= r.last
                          ORDER BY x.end_offset LIMIT 1) z ON true
      LEFT JOIN LATERAL (SELECT min(x.base_offset) AS base_offset, sum(x.size) AS size FROM log_segments x
                          WHERE x.partition_id = r.id AND x.end_offset BETWEEN r.first AND z.end_offset) s ON true;
    IF k.plain IS NOT TRUE OR k.rated AND NOT k.one_queue THEN
        RETURN;
    END IF;
    -- If another call starts jobs in a partition from here on, its cursor is no longer as it was read.
    IF k.rated THEN
        SELECT q.* INTO v_queue FROM queues q WHERE q.id = (SELECT max(u.id) FROM unnest(k.queues) u(id));
        v_jobs := ARRAY(SELECT COALESCE(u.last - u.first + 1, 0) FROM unnest(k.firsts, k.lasts) u(first, last));
        IF rates_allow(v_queue, p_group, true, k.ids, v_jobs) <> v_jobs THEN
            RETURN;
        END IF;
    END IF;

    WITH created AS (
        INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of,
                             lease_id, lease_end, lease_until, delivered_to, delivered_times)
        SELECT u.id, p_group, u.first, false, v_now, v_now, p_lease, u.last, v_now + u.ms * interval '1 millisecond', ARRAY[u.last], '{1}'
          FROM unnest(k.ids, k.queues, k.cursor_rows, k.since, k.firsts, k.lasts, k.ms) u(id, queue_id, cursor_row, since, first, last, ms)
         -- The lock keeps the cursor from outliving a concurrent deletion of its group.
         CROSS JOIN LATERAL (SELECT FROM subscriptions b
                              WHERE b.queue_id = u.queue_id AND b.group_name = p_group AND b.kind = 'ordered' AND b.created_at = u.since
                                FOR KEY SHARE SKIP LOCKED) subscribed
         WHERE u.last IS NOT NULL AND u.cursor_row IS NULL
         ORDER BY u.id
            ON CONFLICT DO NOTHING
        RETURNING partition_id
    )
    SELECT COALESCE(array_agg(c.partition_id), '{}') INTO v_leased FROM created c;
    -- A cursor that changes after this snapshot has a new ctid, which the UPDATE cannot see.
    WITH leased AS (
        UPDATE cursors c
           SET committed = NULL, kafka = false, not_before = NULL, isolated_offset = NULL, expired_to = '{}',
               lease_id = p_lease, lease_end = u.last, lease_until = v_now + u.ms * interval '1 millisecond',
               delivered_to = ARRAY[u.last], delivered_times = '{1}'
          FROM unnest(k.ids, k.cursor_rows, k.firsts, k.lasts, k.ms) u(id, cursor_row, first, last, ms)
         CROSS JOIN LATERAL (SELECT x.ctid FROM cursors x
                              WHERE u.last IS NOT NULL AND u.cursor_row IS NOT NULL AND x.partition_id = u.id AND x.group_name = p_group
                                AND x.next_offset = u.first AND x.next_offset > ALL (x.delivered_to) AND x.lease_end IS NULL AND x.replay_from IS NULL
                                AND x.acked = '{}' AND x.late_offsets = '{}' AND x.delivery_as_of = x.committed_at AND (x.not_before > v_now) IS NOT TRUE
                                FOR NO KEY UPDATE SKIP LOCKED) locked
         WHERE c.ctid = locked.ctid
        RETURNING c.partition_id
    )
    SELECT v_leased || array_agg(l.partition_id) INTO v_leased FROM leased l;
    IF k.rated THEN
        PERFORM rates_count(v_queue, p_group, array_agg(u.id), array_agg(u.jobs)) FROM unnest(k.ids, v_jobs) u(id, jobs) WHERE u.id = ANY (v_leased);
    END IF;

    SELECT COALESCE(array_agg(u.id), '{}'), array_agg(u.last), max(u.ms), v_now + max(u.ms) * interval '1 millisecond'
      INTO given, counted_to, lease_ms, until
      FROM unnest(k.ids, k.lasts, k.ms) u(id, last, ms) WHERE u.id = ANY (v_leased);
    SELECT array_agg(u.id), array_agg(COALESCE(u.refusal, 'busy')), array_agg(u.held) INTO refused, refusals, refused_until
      FROM unnest(k.ids, k.refusals, k.held) u(id, refusal, held) WHERE u.id <> ALL (v_leased);
END
$$;
