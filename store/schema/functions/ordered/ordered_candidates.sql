-- ordered_candidates returns what a claim needs to know about its candidates before it takes a lock. A group
-- without a cursor starts at the first segment stored after it subscribed.
--   i            the candidate's index, from 1
--   refusal      as in claim, or null
--   first        the offset at which the group continues
--   stable       the last stable offset
--   held_until   the end of a lease or a retry delay
--   since        the start of the subscription
--   cursor_row   null without a cursor
--   undelivered  no lease has covered first
--   plain_cursor the cursor is at first, with no trace of an earlier lease or ack, and no replay
--   leased_max   maxLeasedPerPartition, or null
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION ordered_candidates(p_group text, p_partitions bigint[], p_now timestamptz) RETURNS TABLE (
    i bigint, id bigint, queue_id bigint, refusal text, first bigint, stable bigint, held_until timestamptz, since timestamptz,
    cursor_row tid, undelivered boolean, plain_cursor boolean, start_offset bigint, last_abort bigint,
    lease_seconds integer, delay_seconds integer, max_deliveries integer, max_leased integer, leased_max integer, rated boolean, plain_queue boolean
)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT u.i, u.id, p.queue_id,
           CASE WHEN q.id IS NULL OR q.deleted_at IS NOT NULL THEN 'gone'
                WHEN c.ctid IS NULL AND b.created_at IS NULL OR b.protocol = 'none' THEN 'unknown'
                WHEN b.paused_at IS NOT NULL THEN 'paused'
                WHEN h.until IS NOT NULL THEN 'later'
                WHEN (f.first < t.stable) IS NOT TRUE AND c.replay_from IS NULL THEN 'nothing' END,
           f.first, t.stable, h.until, b.created_at, c.ctid,
           c.ctid IS NULL OR c.next_offset > ALL (c.delivered_to),
           c.ctid IS NULL OR c.next_offset = f.first AND c.acked = '{}' AND c.late_offsets = '{}' AND c.lease_end IS NULL
                             AND c.delivery_as_of = c.committed_at AND c.replay_from IS NULL,
           p.start_offset, t.last_abort, q.lease_seconds, q.delay_seconds, q.max_deliveries, q.max_leased, q.leased_max, q.rated, q.plain
      FROM unnest(p_partitions) WITH ORDINALITY u(id, i)
      LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
      LEFT JOIN LATERAL (SELECT x.id, x.deleted_at, x.lease_seconds, x.delay_seconds, x.max_deliveries, x.max_leased, allows_fast_claims(x) AS plain,
                                NULLIF(x.max_leased_per_partition, 0) AS leased_max, has_rates(x) AS rated FROM queues x
                          WHERE x.id = p.queue_id LIMIT 1) q ON true
      LEFT JOIN LATERAL (SELECT x.ctid, x.* FROM cursors x WHERE x.partition_id = u.id AND x.group_name = p_group LIMIT 1) c ON true
      LEFT JOIN LATERAL (SELECT x.created_at, x.paused_at, x.protocol FROM subscriptions x
                          WHERE x.queue_id = p.queue_id AND x.group_name = p_group AND x.kind = 'ordered' LIMIT 1) b ON true
      LEFT JOIN LATERAL (SELECT COALESCE(x.open_from, x.end_offset + 1) AS stable, x.last_abort FROM log_txns x WHERE x.partition_id = u.id
                          ORDER BY x.end_offset DESC LIMIT 1) t ON true
     CROSS JOIN LATERAL (SELECT GREATEST(p.start_offset, c.next_offset,
                                         CASE WHEN c.ctid IS NULL AND b.created_at > '-infinity' THEN first_after(u.id, b.created_at) END) AS first OFFSET 0) f
     CROSS JOIN LATERAL (SELECT NULLIF(GREATEST(c.lease_until, p_now, CASE
                                    WHEN c.replay_from IS NOT NULL AND replay_is_next(c.replay_from, f.first, c.acked) THEN c.replay_at
                                    ELSE c.not_before END), p_now) AS until) h
$$;
