-- offset_lag returns the lag of groups by partition, in offsets, so transaction markers and gaps count. Span i (from 1) is the
-- partitions of queue p_queues[i] numbered from p_from[i] to below p_to[i]. Spans must not overlap.
--
-- There is a row for each partition of span p_span[j] and group p_groups[j]. p_every adds
-- the groups with a subscription or a cursor in the span, and the null group, which has
-- neither. A group without a cursor (known is false) is placed where it would start.
-- pending counts the uncompleted offsets below the last stable offset and the replays, and oldest_at is
-- when the first of them was stored. The lease columns are null unless a lease is live.
--
-- ready_at is the earliest time from which a pending message could be delivered, and age_ms
-- counts from it. It follows oldest_at by the queue's delivery delay, or by a retry delay. The
-- messages behind an ordered group's retry are not delayed on purpose, so they count in full. So do held
-- messages, and those that wait for their keys. The search for the latter passes the retries before them.
--
-- For a share group or an unordered group, next_offset is the lowest unfinished offset. The
-- offsets below acquired_to are finished, except for the ranges in unfinished: {first, last,
-- 1 if locked}, and for those in share_retries. A share group's lag reaches to the log's end.
--
-- Locks: none. Indexes: queues_pkey, log_partitions_queue_id_number_key, log_txns_pkey,
-- cursors_pkey, repeated_commits_pkey, subscriptions_pkey, log_segments_pkey, share_retries_pkey, share_retries_started.
-- Nested loops are off because they would compare every partition with every group.
CREATE FUNCTION offset_lag(
    p_queues bigint[],
    p_from   integer[],
    p_to     integer[],
    p_every  boolean,
    p_span   integer[],
    p_groups text[]
) RETURNS TABLE (
    span           integer,
    group_name     text,
    partition_id   bigint,
    number         integer,
    partition_name text,
    log_start      bigint,
    log_end        bigint,
    next_offset    bigint,
    known          boolean,
    acked          bigint[],
    committed_at   timestamptz,
    lease_end      bigint,
    lease_until    timestamptz,
    pending        bigint,
    oldest_at      timestamptz,
    age_ms         bigint,
    kind           text,
    leases         bigint,
    acquired_to    bigint,
    unfinished     bigint[],
    ready_at       timestamptz
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_nestloop TO off
AS $$
#variable_conflict use_column
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    WITH parts AS MATERIALIZED (
        SELECT s.i::integer AS i, p.id, p.number, p.name, p.start_offset, COALESCE(t.end_offset + 1, 0) AS end_offset, t.created_at AS newest,
               COALESCE(t.open_from, t.end_offset + 1, 0) AS stable, q.delay_seconds
          FROM unnest(p_queues, p_from, p_to) WITH ORDINALITY s(queue_id, lo, hi, i)
         CROSS JOIN LATERAL (SELECT x.deleted_at, x.delay_seconds FROM queues x WHERE x.id = s.queue_id LIMIT 1) q
         CROSS JOIN LATERAL (SELECT x.id, x.number, x.name, x.start_offset FROM log_partitions x
                              WHERE x.queue_id = s.queue_id AND x.number >= s.lo AND x.number < s.hi ORDER BY x.number) p
          LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.open_from FROM log_txns x WHERE x.partition_id = p.id
                              ORDER BY x.end_offset DESC LIMIT 1) t ON true
         WHERE q.deleted_at IS NULL
    ), named AS MATERIALIZED (
        SELECT DISTINCT u.i, u.grp FROM unnest(p_span, p_groups) u(i, grp)
    ), at AS MATERIALIZED (
        SELECT p.i, p.id, c.*
          FROM parts p
         CROSS JOIN LATERAL (SELECT x.group_name AS grp, x.next_offset, x.acked, x.committed_at, x.commit_set, x.lease_end, x.lease_until,
                                    x.kafka, x.not_before, x.replay_from, x.replay_at, CASE WHEN x.delivery_as_of = x.committed_at THEN x.delivered_to END AS delivered_to
                               FROM cursors x WHERE p_every AND x.partition_id = p.id OFFSET 0) c
         UNION ALL
        SELECT p.i, p.id, c.*
          FROM parts p
          JOIN named n ON n.i = p.i
         CROSS JOIN LATERAL (SELECT x.group_name, x.next_offset, x.acked, x.committed_at, x.commit_set, x.lease_end, x.lease_until,
                                    x.kafka, x.not_before, x.replay_from, x.replay_at, CASE WHEN x.delivery_as_of = x.committed_at THEN x.delivered_to END AS delivered_to
                               FROM cursors x WHERE x.partition_id = p.id AND x.group_name = n.grp LIMIT 1) c
         WHERE NOT p_every
    ), subs AS MATERIALIZED (
        -- One lookup for all queues: a plan made on an empty table might scan the other index.
        SELECT s.i::integer AS i, b.group_name AS grp, b.created_at, b.kind, b.key_order
          FROM unnest(p_queues) WITH ORDINALITY s(queue_id, i)
          JOIN (SELECT x.queue_id, x.group_name, x.created_at, x.kind, x.key_order FROM subscriptions x
                 WHERE x.queue_id = ANY (p_queues) OFFSET 0) b ON b.queue_id = s.queue_id
    ), shared AS MATERIALIZED (
        SELECT p.id, b.grp, LEAST(s.start_offset, s.retry_from) AS start_offset, s.next_offset, s.acked_at, s.retry_at, s.retries, r.*,
               CASE WHEN s.retries = 0 OR LEAST(r.ready_at, s.retry_at) IS NULL THEN NULL
                    WHEN b.key_order THEN (SELECT x.record_offset FROM share_retries x
                                            WHERE x.partition_id = p.id AND x.group_name = b.grp AND x.record_offset >= GREATEST(s.retry_from, p.start_offset)
                                              AND (x.due_at IS NULL OR NOT x.started) ORDER BY x.record_offset LIMIT 1)
                    ELSE (SELECT x.record_offset FROM share_retries x
                           WHERE x.started AND x.partition_id = p.id AND x.group_name = b.grp AND x.held > false  -- a range, so that the plan uses its index
                             AND x.record_offset >= p.start_offset ORDER BY x.held, x.record_offset LIMIT 1) END AS stopped
          FROM subs b
          JOIN parts p ON p.i = b.i
         CROSS JOIN LATERAL (SELECT x.* FROM share_progress x WHERE x.partition_id = p.id AND x.group_name = b.grp
                              ORDER BY x.version DESC LIMIT 1) s
         CROSS JOIN LATERAL (
               SELECT sum(y.last_offset - y.first + 1)::bigint AS records,
                      min(y.first) FILTER (WHERE y.ready_at IS NULL) AS undelayed, min(y.ready_at) AS ready_at,
                      array_agg(ARRAY[y.first_offset, y.last_offset, y.locked::integer] ORDER BY y.last_offset) AS ranges,
                      count(DISTINCT y.member) FILTER (WHERE y.locked) AS holders,
                      max(y.last_offset) FILTER (WHERE y.locked) AS lease_end, max(y.due_at) FILTER (WHERE y.locked) AS lease_until
                 FROM (SELECT x.*, x.state = 'acquired' AND x.due_at > v_now AS locked,
                              CASE WHEN x.dead_segment IS NULL THEN GREATEST(x.first_offset, p.start_offset) ELSE x.first_offset END AS first
                         FROM share_ranges x
                        WHERE x.partition_id = p.id AND x.group_name = b.grp
                          AND x.last_offset >= s.start_offset AND x.last_offset < s.next_offset
                          AND (x.last_offset >= p.start_offset OR x.dead_segment IS NOT NULL)) y) r
         WHERE b.kind <> 'ordered' AND (p_every OR b.grp = ANY (p_groups))
    ), grps AS (
        SELECT x.i, x.grp FROM named x
        UNION
        SELECT x.i, x.grp FROM at x WHERE p_every
        UNION
        SELECT x.i, x.grp FROM subs x WHERE p_every
        UNION
        SELECT u.i, NULL FROM generate_series(1, cardinality(p_queues)) u(i) WHERE p_every
    ), marks AS (
        SELECT g.grp, p.*, COALESCE(c.next_offset, h.start_offset) AS position, c.acked,
               COALESCE((SELECT l.committed_at FROM last_commit(c.committed_at, c.commit_set) l), h.acked_at) AS committed_at,
               COALESCE(b.kind, 'ordered') AS kind, h.next_offset AS acquired_to, COALESCE(h.records, 0) + h.retries AS records, h.ranges, h.holders,
               CASE WHEN b.kind = 'unordered' OR COALESCE(NOT c.kafka, b.kind = 'ordered') THEN p.delay_seconds ELSE 0 END * interval '1 second' AS delay,
               c.not_before, LEAST(h.ready_at, h.retry_at) AS retry_at, CASE c.replay_at WHEN 'infinity' THEN v_now ELSE c.replay_at END AS replay_at,
               CASE WHEN c.replay_from IS NULL THEN 0 ELSE (
                   SELECT count(*) FROM cursor_replays x WHERE x.partition_id = p.id AND x.group_name = g.grp AND x.record_offset >= c.replay_from) END AS replays,
               -- If there are retries: the lowest pending offset that is not one.
               CASE WHEN c.not_before IS NOT NULL THEN (SELECT max(d) + 1 FROM unnest(c.delivered_to) d)
                    WHEN LEAST(h.ready_at, h.retry_at) IS NOT NULL THEN LEAST(h.undelayed, h.stopped, h.next_offset) END AS undelayed,
               CASE WHEN c.lease_until > v_now THEN c.lease_end ELSE h.lease_end END AS lease_end,
               CASE WHEN c.lease_until > v_now THEN c.lease_until ELSE h.lease_until END AS lease_until,
               GREATEST(p.start_offset, COALESCE(c.next_offset, h.start_offset, CASE
                   WHEN b.created_at IS NULL OR b.created_at = '-infinity' THEN p.start_offset
                   WHEN p.newest <= b.created_at THEN p.end_offset
                   ELSE first_after(p.id, b.created_at) END)) AS owed
          FROM grps g
          JOIN parts p ON p.i = g.i
          LEFT JOIN at c ON c.id = p.id AND c.grp = g.grp
          LEFT JOIN shared h ON h.id = p.id AND h.grp = g.grp
          LEFT JOIN subs b ON b.i = g.i AND b.grp = g.grp
    ), counted AS (
        SELECT m.*, CASE WHEN cardinality(m.acked) > 0
                         THEN ARRAY(SELECT a FROM unnest(m.acked) a WHERE a >= m.owed AND a < m.stable ORDER BY a)
                         ELSE '{}' END AS ahead
          FROM marks m
        OFFSET 0
    )
    SELECT m.i, m.grp, m.id, m.number, m.name, m.start_offset, m.end_offset, m.owed, m.position IS NOT NULL, m.ahead,
           m.committed_at, m.lease_end, m.lease_until, w.pending, COALESCE(o.created_at, r.ready_at),
           (EXTRACT(EPOCH FROM v_now - CASE WHEN r.ready_at > v_now THEN v_now ELSE r.ready_at END) * 1000)::bigint,
           m.kind, COALESCE(m.holders, (m.lease_until IS NOT NULL)::integer), COALESCE(m.acquired_to, 0), m.ranges, r.ready_at
      FROM counted m
     CROSS JOIN LATERAL (SELECT GREATEST(CASE m.kind WHEN 'share' THEN m.end_offset ELSE m.stable END
                                         - GREATEST(m.owed, m.acquired_to) - cardinality(m.ahead), 0) + COALESCE(m.records, 0) + m.replays AS pending) w
      LEFT JOIN LATERAL (SELECT COALESCE(merged_time_at(x.merged_offsets, x.merged_times, m.owed), x.created_at) AS created_at
                           FROM log_segments x
                          WHERE w.pending > 0 AND x.partition_id = m.id AND x.end_offset >= m.owed
                          ORDER BY x.end_offset LIMIT 1) o ON true
      LEFT JOIN LATERAL (SELECT COALESCE(merged_time_at(x.merged_offsets, x.merged_times, GREATEST(m.undelayed, m.owed)), x.created_at) AS created_at
                           FROM log_segments x
                          WHERE w.pending > 0 AND m.undelayed < m.stable AND x.partition_id = m.id AND x.end_offset >= GREATEST(m.undelayed, m.owed)
                          ORDER BY x.end_offset LIMIT 1) u ON true
     CROSS JOIN LATERAL (SELECT CASE WHEN w.pending > 0 THEN LEAST(
                             u.created_at + m.delay, m.replay_at, COALESCE(m.retry_at, GREATEST(o.created_at + m.delay, m.not_before))) END AS ready_at) r;
END
$$;
