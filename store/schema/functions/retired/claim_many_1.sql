-- claim_many_1 is claim_4 with a set-based fast path for many candidates. That path applies if each
-- candidate is leased, delayed, finished, or due for a first delivery that is not the last permitted
-- one, with no pause, limit, delay, abort, gap or earlier ack in the way, and if the batches fit p_bytes.
-- It then leaves the same rows as claim_4 would. Otherwise claim_4 serves the whole request.
--
-- A candidate whose cursor is locked or has just changed gets status 3. Unlike in claim_4, its share
-- of p_batch does not pass to later candidates.
--
-- Locks: the lease's advisory lock; the subscriptions (shared, skipped if locked) and new cursors in
-- ascending partition; then other cursors, skipped if locked; or else those of claim_4.
-- Indexes: those of claim_4.
CREATE FUNCTION claim_many_1(
    p_group text, p_partitions bigint[], p_most integer, p_batch integer, p_bytes bigint, p_lease uuid, p_lease_ms bigint, p_confirm boolean
) RETURNS TABLE (
    partition_id bigint, status smallint, until_ms bigint, next_offset bigint, lease_end bigint, acked bigint[],
    end_offset bigint, base_offset bigint, created_at timestamptz, max_timestamp bigint, leader_epoch integer, records integer, size integer,
    header bytea, data bytea, delivered_to bigint[], delivered_times integer[], last_stable bigint, aborted bigint[], uncounted boolean,
    expired_to bigint[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_now   timestamptz;
    v_given bigint[];
    k       record;  -- arrays with an element per candidate that claim_4 would reach
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_lease::text, 0));
    v_now := clock_timestamp();
    WITH candidates AS MATERIALIZED (
        SELECT u.i, u.id, p.queue_id, c.ctid AS cursor_row, CASE WHEN c.ctid IS NULL THEN b.created_at END AS since, f.first, f.held, t.stable,
               COALESCE(p_lease_ms, q.lease_seconds * 1000::bigint) AS ms,
               CASE WHEN f.held IS NULL AND f.first < t.stable THEN t.stable - f.first ELSE 0 END AS due,
               q.id IS NOT NULL AND q.deleted_at IS NULL AND (c.ctid IS NOT NULL OR b.created_at IS NOT NULL)
               AND b.paused_at IS NULL AND q.max_leased = 0 AS known,
               q.delay_seconds = 0 AND q.max_deliveries <> 1 AND f.first > COALESCE(t.last_abort, -1) AS plain_log,
               c.ctid IS NULL OR c.next_offset > ALL (c.delivered_to) AS undelivered,
               c.ctid IS NULL OR c.next_offset = f.first AND c.acked = '{}' AND c.late_offsets = '{}' AND c.lease_end IS NULL
                                 AND c.delivery_as_of = c.committed_at AS plain_cursor
          FROM unnest(p_partitions) WITH ORDINALITY u(id, i)
          LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
          LEFT JOIN LATERAL (SELECT x.id, x.deleted_at, x.lease_seconds, x.delay_seconds, x.max_deliveries, x.max_leased FROM queues x
                              WHERE x.id = p.queue_id LIMIT 1) q ON true
          LEFT JOIN LATERAL (SELECT x.ctid, x.* FROM cursors x WHERE x.partition_id = u.id AND x.group_name = p_group LIMIT 1) c ON true
          LEFT JOIN LATERAL (SELECT x.created_at, x.paused_at FROM subscriptions x
                              WHERE x.queue_id = p.queue_id AND x.group_name = p_group AND x.kind = 'ordered' LIMIT 1) b ON true
          LEFT JOIN LATERAL (SELECT COALESCE(x.open_from, x.end_offset + 1) AS stable, x.last_abort FROM log_txns x WHERE x.partition_id = u.id
                              ORDER BY x.end_offset DESC LIMIT 1) t ON true
         CROSS JOIN LATERAL (SELECT GREATEST(p.start_offset, c.next_offset,
                                             CASE WHEN c.ctid IS NULL AND b.created_at > '-infinity' THEN first_after_2(u.id, b.created_at) END) AS first,
                                    NULLIF(GREATEST(c.lease_until, c.not_before, v_now), v_now) AS held OFFSET 0) f
         WHERE (SELECT true FROM leases l WHERE l.id = p_lease) IS NULL  -- not a retry, and not undone
    ), reached AS (
        SELECT r.*, CASE WHEN r.due > 0 THEN r.first + LEAST(r.due, p_batch - r.offsets_before) - 1 END AS last
          FROM (SELECT c.*, (sum(c.due) OVER so_far)::bigint - c.due AS offsets_before, count(*) FILTER (WHERE c.due > 0) OVER so_far - (c.due > 0)::integer AS before
                  FROM candidates c WINDOW so_far AS (ORDER BY c.i)) r
         WHERE r.offsets_before < p_batch AND r.before < p_most
    )
    SELECT bool_and((r.known AND (r.last IS NULL OR r.plain_log AND r.plain_cursor AND s.base_offset <= r.first AND z.base_offset <= r.last)) IS TRUE)
           AND COALESCE(sum(s.size), 0) < p_bytes AND (SELECT bool_and(c.undelivered OR c.held IS NOT NULL) FROM candidates c) AS plain,
           array_agg(r.id ORDER BY r.i) AS ids, array_agg(r.queue_id ORDER BY r.i) AS queues, array_agg(r.cursor_row ORDER BY r.i) AS cursor_rows,
           array_agg(r.since ORDER BY r.i) AS since, array_agg(r.first ORDER BY r.i) AS firsts, array_agg(r.last ORDER BY r.i) AS lasts,
           array_agg(r.ms ORDER BY r.i) AS ms, array_agg(r.held ORDER BY r.i) AS held
      INTO k
      FROM reached r
      LEFT JOIN LATERAL (SELECT x.base_offset, x.end_offset FROM log_segments x WHERE x.partition_id = r.id AND x.end_offset >= r.last
                          ORDER BY x.end_offset LIMIT 1) z ON true
      LEFT JOIN LATERAL (SELECT min(x.base_offset) AS base_offset, sum(x.size) AS size FROM log_segments x
                          WHERE x.partition_id = r.id AND x.end_offset BETWEEN r.first AND z.end_offset) s ON true;

    IF k.plain THEN
        WITH created AS (
            INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of,
                                 lease_id, lease_end, lease_until, delivered_to, delivered_times)
            SELECT u.id, p_group, u.first, false, v_now, v_now, p_lease, u.last, v_now + u.ms * interval '1 millisecond', ARRAY[u.last], '{1}'
              FROM unnest(k.ids, k.queues, k.since, k.firsts, k.lasts, k.ms) u(id, queue_id, since, first, last, ms)
             -- The lock keeps the cursor from outliving a concurrent deletion of its group.
             CROSS JOIN LATERAL (SELECT FROM subscriptions b
                                  WHERE b.queue_id = u.queue_id AND b.group_name = p_group AND b.kind = 'ordered' AND b.created_at = u.since
                                    FOR KEY SHARE SKIP LOCKED) subscribed
             WHERE u.last IS NOT NULL AND u.since IS NOT NULL
             ORDER BY u.id
                ON CONFLICT DO NOTHING
            RETURNING partition_id
        )
        SELECT COALESCE(array_agg(c.partition_id), '{}') INTO v_given FROM created c;
        -- A cursor that changes after this snapshot has a new ctid, which the UPDATE cannot see.
        WITH leased AS (
            UPDATE cursors c
               SET committed = NULL, kafka = false, not_before = NULL, isolated_offset = NULL, expired_to = '{}',
                   lease_id = p_lease, lease_end = u.last, lease_until = v_now + u.ms * interval '1 millisecond',
                   delivered_to = ARRAY[u.last], delivered_times = '{1}'
              FROM unnest(k.ids, k.cursor_rows, k.firsts, k.lasts, k.ms) u(id, cursor_row, first, last, ms)
             CROSS JOIN LATERAL (SELECT x.ctid FROM cursors x
                                  WHERE u.last IS NOT NULL AND u.cursor_row IS NOT NULL AND x.partition_id = u.id AND x.group_name = p_group
                                    AND x.next_offset = u.first AND x.next_offset > ALL (x.delivered_to) AND x.lease_end IS NULL
                                    AND x.acked = '{}' AND x.late_offsets = '{}' AND x.delivery_as_of = x.committed_at AND (x.not_before > v_now) IS NOT TRUE
                                    FOR NO KEY UPDATE SKIP LOCKED) locked
             WHERE c.ctid = locked.ctid
            RETURNING c.partition_id
        )
        SELECT v_given || array_agg(l.partition_id) INTO v_given FROM leased l;

        RETURN QUERY
        SELECT u.id, CASE WHEN u.held IS NOT NULL THEN 2 WHEN u.last IS NULL THEN 1 ELSE 3 END::smallint, ceil(EXTRACT(EPOCH FROM u.held - v_now) * 1000)::bigint,
               NULL::bigint, NULL::bigint, NULL::bigint[], NULL::bigint, NULL::bigint, NULL::timestamptz, NULL::bigint, NULL::integer, NULL::integer, NULL::integer,
               NULL::bytea, NULL::bytea, NULL::bigint[], NULL::integer[], NULL::bigint, NULL::bigint[], NULL::boolean, NULL::bigint[]
          FROM unnest(k.ids, k.lasts, k.held) u(id, last, held) WHERE u.id <> ALL (v_given);
        IF v_given = '{}' THEN
            RETURN;
        END IF;
        INSERT INTO leases (id, group_name, partitions, lease_ms, until, counted_to)
        SELECT p_lease, p_group, array_agg(u.id ORDER BY u.id), max(u.ms), v_now + max(u.ms) * interval '1 millisecond', array_agg(u.last ORDER BY u.id)
          FROM unnest(k.ids, k.lasts, k.ms) u(id, last, ms) WHERE u.id = ANY (v_given);
    END IF;
    -- For an existing lease, this only returns its batches.
    RETURN QUERY SELECT c.* FROM claim_4(p_group, p_partitions, p_most, p_batch, p_bytes, p_lease, p_lease_ms, p_confirm) c;
END
$$;
