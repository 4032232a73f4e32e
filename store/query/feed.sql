-- The feed of written partitions, and the unfinished partitions of HTTP groups.

-- name: feed_read
-- The partitions of @queues that were written after the positions @snapshots, from up to @limit entries
-- each. i counts the queues from 1. A queue with entries, or with an empty position, gets a row without
-- a partition that holds its new position. Indexes: log_txns_feed and the primary keys.
SELECT s.i, CASE WHEN w.id IS NULL THEN f.feed_position::text END, f.more, p.id, p.number, p.name, p.start_offset, t.end_offset + 1, t.open_from, t.last_abort
  FROM unnest(@queues::bigint[], @snapshots::text[]) WITH ORDINALITY s(queue_id, feed_position, i)
 CROSS JOIN LATERAL feed_read(s.queue_id, NULLIF(s.feed_position, '')::pg_snapshot, @limit) f
 CROSS JOIN LATERAL unnest(f.partitions || NULL::bigint) w(id)
  LEFT JOIN LATERAL (SELECT x.id, x.number, x.name, x.start_offset FROM log_partitions x WHERE x.id = w.id LIMIT 1) p ON true
  LEFT JOIN LATERAL (SELECT x.end_offset, x.open_from, x.last_abort FROM log_txns x WHERE x.partition_id = w.id
                      ORDER BY x.end_offset DESC LIMIT 1) t ON true
 WHERE (f.partitions <> '{}' OR s.feed_position = '') AND (w.id IS NULL OR p.id IS NOT NULL)

-- name: unfinished_scan
-- The next page of the partitions that groups could claim. See ScanCursor for the arguments and the
-- order. i counts the selections from 1. Each gets a row without a partition that holds its next
-- cursor. A selection with a name has only that partition, and a paused group has none. No locks are taken,
-- and the claim decides.
-- Indexes: log_txns_feed, both of log_partitions by queue, and the primary keys.
WITH pages AS MATERIALIZED (
    SELECT s.i, s.queue_id, s.group_name, d.ids || p.ids || f.partitions || ARRAY(
               SELECT x.id FROM partition_named(s.queue_id, s.name) x WHERE s.name <> '' AND NOT c.paused) AS candidates,
           d.due_ats[@limit] AS due_at, d.ids[@limit] AS due_partition,
           CASE WHEN d.ids[@limit] IS NOT NULL THEN c.scan_from WHEN p.ids[@limit] IS NOT NULL THEN p.next END AS scan_from,
           COALESCE(CASE WHEN COALESCE(d.ids[@limit], p.ids[@limit]) IS NOT NULL THEN c.feed_position END, f.feed_position) AS feed_position, f.more
      FROM unnest(@queues::bigint[], @groups::text[], @names::text[], @positions::text[], @due_ats::timestamptz[], @due_partitions::bigint[], @scan_froms::integer[])
           WITH ORDINALITY s(queue_id, group_name, name, feed_position, due_at, due_partition, scan_from, i)
      LEFT JOIN LATERAL (SELECT x.feed_position, x.scan_from FROM group_checkpoints x
                          WHERE s.feed_position = '' AND s.name = '' AND x.queue_id = s.queue_id AND x.group_name = s.group_name
                            AND x.basis = (SELECT b.basis FROM checkpoint_basis(s.queue_id, s.group_name) b) LIMIT 1) k ON true
     CROSS JOIN LATERAL (
           SELECT b.paused, CASE WHEN NOT b.paused THEN COALESCE(NULLIF(s.feed_position, '')::pg_snapshot, k.feed_position) END AS feed_position,
                  CASE WHEN b.paused THEN NULL WHEN s.feed_position <> '' THEN s.due_at WHEN k.feed_position IS NOT NULL THEN '-infinity' END AS due_at,
                  CASE WHEN b.paused THEN NULL WHEN s.feed_position <> '' THEN s.scan_from WHEN k.feed_position IS NOT NULL THEN k.scan_from
                       WHEN s.name = '' THEN 0 END AS scan_from,
                  (SELECT x.rows_from FROM group_checkpoints x WHERE s.name = '' AND x.queue_id = s.queue_id AND x.group_name = s.group_name) AS rows_from
             FROM (SELECT (SELECT x.paused_at FROM subscriptions x WHERE x.queue_id = s.queue_id AND x.group_name = s.group_name) IS NOT NULL AS paused OFFSET 0) b
           OFFSET 0) c
     CROSS JOIN LATERAL (
           SELECT array_agg(y.partition_id) AS ids, array_agg(y.due_at) AS due_ats
             FROM checkpoint_rows(s.queue_id, s.group_name, c.rows_from, c.due_at, s.due_partition, statement_timestamp() + @horizon::interval, @limit::integer) y) d
     CROSS JOIN LATERAL (
           SELECT array_agg(y.id) AS ids, max(y.number) + 1 AS next
             FROM (SELECT x.id, x.number FROM log_partitions x
                    WHERE d.ids[@limit] IS NULL AND x.queue_id = s.queue_id AND x.number >= c.scan_from ORDER BY x.number LIMIT @limit) y) p
     CROSS JOIN LATERAL feed_read(s.queue_id, CASE WHEN COALESCE(d.ids[@limit], p.ids[@limit]) IS NULL THEN c.feed_position END, @limit) f
)
SELECT g.i, NULL::bigint, NULL::integer, NULL::text, NULL::bigint, NULL::bigint, NULL::bigint,
       cardinality(g.candidates), g.due_at, g.due_partition, g.scan_from,
       CASE WHEN g.scan_from IS NOT NULL THEN (SELECT c.partitions FROM partition_count(g.queue_id) c) END, g.feed_position::text, g.more,
       pg_snapshot_xmax(g.feed_position)::text::bigint, pg_snapshot_xmax(pg_current_snapshot())::text::bigint,
       CASE WHEN g.due_partition IS NOT NULL THEN (SELECT x.id FROM log_partitions x WHERE x.id > 0 ORDER BY x.id DESC LIMIT 1) END
  FROM pages g
 UNION ALL
SELECT g.i, w.id, u.number, u.name, u.log_start, u.log_end,
       CASE WHEN u.ready_at > statement_timestamp() THEN ceil(EXTRACT(EPOCH FROM u.ready_at - statement_timestamp()) * 1000)::bigint ELSE 0 END,
       NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL
  FROM pages g
 CROSS JOIN LATERAL unnest(g.candidates) w(id)
 CROSS JOIN LATERAL unfinished(w.id, g.group_name) u
 WHERE u.ready_at < 'infinity'

-- name: unfinished_among
-- Those of the partitions that a group could claim, at once or after wait_ms. The claim decides.
-- Locks: none. Indexes: those of unfinished.
SELECT w.id AS partition, u.log_end,
       CASE WHEN u.ready_at > statement_timestamp() THEN ceil(EXTRACT(EPOCH FROM u.ready_at - statement_timestamp()) * 1000)::bigint ELSE 0 END AS wait_ms
  FROM unnest(@partitions::bigint[]) w(id)
 CROSS JOIN LATERAL unfinished(w.id, @group::text) u
 WHERE u.ready_at < 'infinity'

-- name: partitions_by_last_service
-- The positions of the partitions, from 0, ordered by the group's last ack or expired lease there. Those without one come first,
-- also if a claim has created their cursor in advance.
-- Locks: none. Indexes: the primary keys.
SELECT w.i::integer - 1
  FROM unnest(@partitions::bigint[]) WITH ORDINALITY w(id, i)
 ORDER BY GREATEST((SELECT GREATEST(c.committed_at, c.lease_until) FROM cursors c
                     WHERE c.partition_id = w.id AND c.group_name = @group::text AND c.delivered_to <> '{}'),
                   (SELECT s.acked_at FROM share_progress s WHERE s.partition_id = w.id AND s.group_name = @group ORDER BY s.version DESC LIMIT 1)) NULLS FIRST, w.i

-- name: checkpoints_due
-- The queues and groups for which checkpoint_advance has work, whether it should create a checkpoint, and whether
-- the only work is to check rows again. A group needs a checkpoint in a queue with more than @partitions partitions,
-- if it is among @queues and @groups or those are null. Rows without a checkpoint are found by one lookup per queue
-- and group, between the keys of the checkpoints.
-- Indexes: log_txns_feed and the primary keys.
WITH RECURSIVE with_rows AS (
    SELECT k.queue_id, k.group_name, lead(k.queue_id, 1, 9223372036854775807) OVER w AS end_queue, lead(k.group_name, 1, '') OVER w AS end_group
      FROM (SELECT 0::bigint AS queue_id, '' COLLATE "C" AS group_name
             UNION ALL (SELECT x.queue_id, x.group_name FROM group_checkpoints x ORDER BY x.queue_id, x.group_name)) k
    WINDOW w AS (ORDER BY k.queue_id, k.group_name)
     UNION ALL
    SELECT n.*, r.end_queue, r.end_group FROM with_rows r
     CROSS JOIN LATERAL (SELECT x.queue_id, x.group_name FROM unfinished_partitions x
                          WHERE (x.queue_id, x.group_name) > (r.queue_id, r.group_name) AND (x.queue_id, x.group_name) < (r.end_queue, r.end_group)
                          ORDER BY x.queue_id, x.group_name LIMIT 1) n
), groups AS (
    SELECT g.queue_id, g.group_name, bool_or(g.large) AS large
      FROM (SELECT r.queue_id, r.group_name, false AS large FROM with_rows r WHERE r.queue_id > 0
             UNION ALL
            SELECT q.id, b.group_name, true FROM (SELECT x.id FROM queues x WHERE x.partitions > @partitions::integer AND x.deleted_at IS NULL ORDER BY x.id) q
             CROSS JOIN LATERAL (SELECT x.group_name FROM subscriptions x WHERE x.queue_id = q.id AND x.kind <> 'share' OFFSET 0) b
             WHERE @queues::bigint[] IS NULL OR (q.id, b.group_name) IN (SELECT * FROM unnest(@queues, @groups::text[]))) g
     GROUP BY g.queue_id, g.group_name
)
SELECT g.queue_id, g.group_name, g.large, w.current
  FROM groups g
  LEFT JOIN LATERAL (SELECT x.* FROM group_checkpoints x WHERE x.queue_id = g.queue_id AND x.group_name = g.group_name LIMIT 1) k ON true
 CROSS JOIN LATERAL (SELECT COALESCE(k.basis = (SELECT b.basis FROM checkpoint_basis(g.queue_id, g.group_name) b) AND k.scan_from IS NULL
                                     AND (SELECT f.partitions = '{}' FROM feed_read(g.queue_id, k.feed_position, 1) f), false) AS current OFFSET 0) w
 WHERE NOT w.current OR k.deleted_rows >= checkpoint_dead_rows_max()  -- also once the last row is gone
    OR (SELECT true FROM checkpoint_rows(g.queue_id, g.group_name, k.rows_from, '-infinity', 0, statement_timestamp(), 1))

-- name: checkpoint_advance
-- The call of checkpoint_advance.
SELECT behind, resolved, last_due, last_partition FROM checkpoint_advance(@queue, @group, @create, @limit, @after_due, @after_partition)

-- name: hint_send
-- Sends the notification @payload on @channel. It acknowledges nothing, so the commit is asynchronous.
SELECT pg_notify(@channel, @payload) WHERE set_config('synchronous_commit', 'off', true) <> ''

-- name: feed_newest
-- The @limit partitions of @queue that were written last and still have those messages, among those with one of its newest @entries entries.
-- With a position, only the entries after it count. A position is a snapshot: its xmax, and then its running transactions.
-- starts and ends are the partitions' last stable offsets before those entries and now.
-- The result has one row, with the new position. more says that a limit may have left partitions out.
--
-- A restored dump can have entries above the newest transaction id, which are ignored.
-- Locks: none. Indexes: log_txns_feed and the primary keys.
WITH newest AS MATERIALIZED (
    SELECT x.partition_id, x.xact, x.base_offset, x.end_offset FROM log_txns x
     WHERE x.queue_id = @queue AND x.xact >= COALESCE((@position::bigint[])[1], 0) AND x.xact < pg_snapshot_xmax(pg_current_snapshot())::text::bigint
     ORDER BY x.xact DESC LIMIT @entries
), written AS MATERIALIZED (
    SELECT e.partition_id, max(e.xact) AS xact, min(e.base_offset) AS first, max(e.end_offset) AS last
      FROM (SELECT * FROM newest
             UNION ALL
            SELECT x.* FROM (SELECT DISTINCT unnest((@position::bigint[])[2:])) r(xact)
             CROSS JOIN LATERAL (SELECT y.partition_id, y.xact, y.base_offset, y.end_offset FROM log_txns y
                                  WHERE y.queue_id = @queue AND y.xact = r.xact LIMIT @entries) x) e
     GROUP BY e.partition_id ORDER BY 2 DESC, 1 DESC
), listed AS MATERIALIZED (
    SELECT w.partition_id, w.xact, w.first, p.number FROM written w
     CROSS JOIN LATERAL (SELECT x.number, x.start_offset FROM log_partitions x WHERE x.id = w.partition_id LIMIT 1) p
     WHERE p.start_offset <= w.last LIMIT @limit + 1
)
SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint || ARRAY(SELECT pg_snapshot_xip(pg_current_snapshot())::text::bigint) AS position,
       COALESCE(array_agg(l.number), '{}') AS numbers, COALESCE(array_agg(LEAST(b.open_from, l.first)), '{}') AS starts, COALESCE(array_agg(n.stable), '{}') AS ends,
       (SELECT count(*) FROM listed) > @limit OR (SELECT count(*) FROM newest) = @entries AS more
  FROM (SELECT * FROM listed x ORDER BY x.xact DESC, x.partition_id DESC LIMIT @limit) l
 CROSS JOIN LATERAL (SELECT COALESCE(x.open_from, x.end_offset + 1) AS stable FROM log_txns x WHERE x.partition_id = l.partition_id
                      ORDER BY x.end_offset DESC LIMIT 1) n
  LEFT JOIN LATERAL (SELECT x.open_from FROM log_txns x WHERE x.partition_id = l.partition_id AND x.end_offset < l.first
                      ORDER BY x.end_offset DESC LIMIT 1) b ON true
