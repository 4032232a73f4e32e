-- Consumer groups: subscriptions, committed offsets and lag.

-- name: subscribe
-- The call of subscribe.
SELECT subscribe(
       p_queues => @queues, p_group => @group, p_from => @from, p_ago_ms => @ago_ms, p_kind => @kind, p_slot => @slot, p_id => @id, p_selection => @selection)

-- name: group_add
-- Creates a group that gets all stored messages, and returns its kind. Its first consumer decides its order. Locks: those of subscriptions_add.
SELECT (subscriptions_add(p_queues => ARRAY[@queue::bigint], p_group => @group, p_from => NULL, p_ago_ms => NULL, p_kind => NULL,
                          p_slot => @slot, p_id => @id, p_selection => NULL))[1]

-- name: misordered_groups
-- The call of misordered_groups.
SELECT misordered_groups(p_queue => @queue, p_unordered => @unordered, p_key_order => @key_order)

-- name: subscription_check
-- The kind of each group @groups in its queue @queues, as subscribe names it; empty unless a pop has subscribed it, and with @stated
-- one that stated its order. Then, for each group @waiting
-- and selection (@names, @namespaces, @tasks), whether pending_subscriptions has a row that needs no renewal.
-- Indexes: the primary keys.
SELECT now(),
       ARRAY(SELECT COALESCE((SELECT CASE WHEN b.key_order AND b.kind = 'unordered' THEN 'key' ELSE b.kind END FROM subscriptions b
                               WHERE b.queue_id = u.queue_id AND b.group_name = u.group_name AND b.protocol = 'http' AND (b.own_order OR NOT u.stated)), '')
               FROM unnest(@queues::bigint[], @groups::text[], @stated::boolean[]) WITH ORDINALITY u(queue_id, group_name, stated, i) ORDER BY u.i),
       ARRAY(SELECT COALESCE((SELECT w.renew_at > now() FROM pending_subscriptions w
                               WHERE w.group_name = u.group_name AND w.queue_name = u.queue_name AND w.namespace = u.namespace AND w.task = u.task), false)
               FROM unnest(@waiting::text[], @names::text[], @namespaces::text[], @tasks::text[]) WITH ORDINALITY u(group_name, queue_name, namespace, task, i) ORDER BY u.i)

-- name: cursor_commit
-- The call of offsets_commit.
SELECT stored, missed_reset FROM offsets_commit(
       p_group => @group, p_slot => @slot, p_slot_epoch => @slot_epoch, p_slot_serial => @slot_serial,
       p_partition => @partition, p_offset => @offset, p_epoch => @epoch, p_metadata => @metadata, p_kafka => @kafka,
       p_reset => @reset, p_commit_set => @commit_set, p_settled_from => @settled_from)

-- name: cursor_list
-- kafka_offset of @group in all partitions. Unless @limit is null, it omits the queues that have a partition
-- number of @limit or more. Indexes: cursors_group, kafka_subscriptions_group, log_partitions_queue_id_number_key
-- and the primary keys.
SELECT u.id, c.next_offset, c.committed, c.leader_epoch, c.metadata, c.committed_at, c.kafka, q.name, q.topic_id, p.number
  FROM (SELECT x.partition_id AS id FROM cursors x WHERE x.group_name = @group
         UNION
        SELECT y.id FROM kafka_subscriptions k
         CROSS JOIN LATERAL (SELECT x.id FROM log_partitions x
                              WHERE x.queue_id = k.queue_id AND x.number < COALESCE(@limit::bigint, 2147483647) OFFSET 0) y
         WHERE k.group_name = @group) u
 CROSS JOIN LATERAL (SELECT x.number, x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
 CROSS JOIN LATERAL (SELECT x.name, x.topic_id, x.deleted_at FROM queues x WHERE x.id = p.queue_id AND (p.number >= @limit::bigint) IS NOT TRUE LIMIT 1) q
 CROSS JOIN LATERAL (SELECT x.* FROM kafka_offset(u.id, @group) x
                      WHERE @limit::bigint IS NULL OR @limit::bigint > (SELECT y.number FROM log_partitions y WHERE y.queue_id = p.queue_id AND q.deleted_at IS NULL
                                                                 ORDER BY y.number DESC LIMIT 1)
                      LIMIT 1) c
 WHERE q.deleted_at IS NULL
 ORDER BY u.id

-- name: cursor_find
-- kafka_offset of @group in @partitions. Indexes: the primary keys.
SELECT u.id, c.next_offset, c.committed, c.leader_epoch, c.metadata, c.committed_at, c.kafka, q.name, q.topic_id, p.number
  FROM unnest(@partitions::bigint[]) u(id)
 CROSS JOIN LATERAL (SELECT x.* FROM kafka_offset(u.id, @group) x LIMIT 1) c
 CROSS JOIN LATERAL (SELECT x.number, x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
 CROSS JOIN LATERAL (SELECT x.name, x.topic_id, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
 WHERE q.deleted_at IS NULL
 ORDER BY u.id

-- name: kafka_subscribe
-- The call of kafka_subscribe. It is idempotent, and waits for the standby only if it adds or changes a subscription.
SELECT kafka_subscribe(p_group => @group, p_queues => @queues)

-- name: group_delete
-- The call of group_delete, after group_lock has fenced off the commits sent before it.
SELECT group_delete(
       p_call => @call, p_group => @group, p_slot => @slot, p_slot_epoch => @slot_epoch, p_slot_serial => @slot_serial,
       p_queue => @queue, p_partition => @partition, p_subscriptions => @subscriptions, p_after => @after,
       p_rows => @rows, p_id_slot => @id_slot, p_id => @id, p_force => @force)
  FROM group_lock(@group, true)

-- name: group_seek
-- The call of group_seek.
SELECT stored, offsets, removed FROM group_seek(@group, @slot, @id, @partition, @offset, @epoch, @metadata, @queue)

-- name: group_list
-- The groups that have a cursor in an existing queue, by name. It takes one index probe
-- per group, and scans only the cursors in deleted queues.
-- Indexes: cursors_group, log_partitions_pkey, queues_pkey.
WITH RECURSIVE g(name) AS (
    (SELECT c.group_name FROM cursors c WHERE c.group_name >= '' ORDER BY c.group_name LIMIT 1)
    UNION ALL
    SELECT (SELECT c.group_name FROM cursors c WHERE c.group_name > g.name ORDER BY c.group_name LIMIT 1)
      FROM g WHERE g.name IS NOT NULL
)
SELECT g.name FROM g
 WHERE g.name IS NOT NULL
   AND (SELECT true FROM cursors c
         CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = c.partition_id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
         WHERE c.group_name = g.name AND q.deleted_at IS NULL LIMIT 1)
 ORDER BY g.name

-- name: group_find
-- Whether @group has a cursor in an existing queue. It scans only the cursors in deleted queues.
-- Indexes: cursors_group, log_partitions_pkey, queues_pkey.
SELECT EXISTS (
    SELECT FROM cursors c
     CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = c.partition_id LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
     WHERE c.group_name = @group AND q.deleted_at IS NULL)

-- name: starts_record
-- The call of starts_record for one page: its last partition, or 0 after the last page.
SELECT COALESCE(starts_record(p_group => @group, p_after => @after, p_rows => 10000), 0)

-- name: subscription_set
-- The call of subscription_set: the names of the queues.
SELECT * FROM subscription_set(@group, @at)

-- name: cursors_commit_fast
-- The call of offsets_commit_fast.
SELECT offsets_commit_fast(
       p_group => @group, p_slot => @slot, p_slot_epoch => @slot_epoch, p_slot_serial => @slot_serial,
       p_commit_set => @commit_set, p_settled_from => @settled_from,
       p_commit => @commit, p_partition => @partition, p_offset => @offset, p_epoch => @epoch, p_metadata => @metadata)

-- name: group_expirable
-- The next @limit groups with a cursor or a row of kafka_subscriptions, by name from @from (exclusive) on. The
-- second column says whether a Kafka client committed one of the cursors @age_ms milliseconds ago or earlier,
-- or the group has no cursor in a subscribed queue. One probe per group, and its cursors up to the first
-- old one. Indexes: cursors_group, kafka_subscriptions_group and those of group_has_cursor.
WITH RECURSIVE g(name, n) AS (
    SELECT @from::text COLLATE "C", 0
    UNION ALL
    SELECT LEAST((SELECT c.group_name FROM cursors c WHERE c.group_name > g.name ORDER BY c.group_name LIMIT 1),
                 (SELECT k.group_name FROM kafka_subscriptions k WHERE k.group_name > g.name ORDER BY k.group_name LIMIT 1)), g.n + 1
      FROM g WHERE g.name IS NOT NULL AND g.n < @limit::integer
)
SELECT g.name, EXISTS (SELECT FROM cursors c
                        WHERE c.group_name = g.name AND c.kafka
                          AND (SELECT l.committed_at FROM last_commit(c.committed_at, c.commit_set) l)
                              <= clock_timestamp() - @age_ms::bigint * interval '1 millisecond')
            OR EXISTS (SELECT FROM kafka_subscriptions k WHERE k.group_name = g.name AND NOT group_has_cursor(k.queue_id, g.name, true))
  FROM g WHERE g.name IS NOT NULL AND g.n > 0
 ORDER BY g.name

-- name: groups_seen
-- The call of groups_seen.
SELECT groups_seen(@group, @forget_ms, @rows)

-- name: offsets_expire
-- The call of offsets_expire.
SELECT offsets_expire(@group, @slot, @slot_epoch, @age_ms, @seen_ms, @keep, @rows)

-- name: group_lag
-- The rows of group_lag for @groups, ordered by span, partition number and group.
-- With @waiting, the last column lists the offsets in share_retries.
SELECT span, group_name, partition_id, number, partition_name, log_start, log_end, next_offset, known, acked,
       committed_at, lease_end, lease_until, pending, oldest_at, age_ms, kind, acquired_to, unfinished, ready_at,
       CASE WHEN @waiting AND kind <> 'ordered' AND pending > 0 THEN ARRAY(
           SELECT r.record_offset FROM share_retries r
            WHERE r.partition_id = l.partition_id AND r.group_name = l.group_name AND r.record_offset >= l.next_offset ORDER BY r.record_offset) END
  FROM group_lag(@queues, @from, @to, false, @spans, @groups) l
 ORDER BY span, number, group_name

-- name: group_lagging
-- The @limit rows of group_lag with the earliest ready_at, which must be before @before unless that is null.
-- It covers @groups and, unless @only_named is set, every other group in the spans.
SELECT span, group_name, partition_id, number, partition_name, log_start, log_end, next_offset, known, acked,
       committed_at, lease_end, lease_until, pending, oldest_at, age_ms, kind, acquired_to, unfinished, ready_at, NULL::bigint[]
  FROM group_lag(@queues, @from, @to, NOT @only_named::boolean, @spans, @groups)
 WHERE group_name IS NOT NULL AND ready_at IS NOT NULL AND (@before::timestamptz IS NULL OR ready_at < @before)
 ORDER BY ready_at, span, number, group_name
 LIMIT @limit

-- name: group_depth
-- The depth of each partition of @queue numbered from @from to below @to: the largest lag among the groups there
-- and @groups. Without any group, all stored messages count.
SELECT partition_id, number, partition_name,
       COALESCE(max(pending) FILTER (WHERE group_name IS NOT NULL), max(pending))
  FROM group_lag(ARRAY[@queue::bigint], ARRAY[@from::integer], ARRAY[@to::integer], true, array_fill(1, ARRAY[cardinality(@groups::text[])]), @groups)
 GROUP BY partition_id, number, partition_name
 ORDER BY number

-- name: group_summary
-- The totals of group_lag, with a row for each span and group. The null group's lag is all stored messages.
-- Only its row has f.pending: the sum of each partition's largest lag, or null if the span has no group.
WITH l AS MATERIALIZED (
    SELECT * FROM group_lag(@queues, @from, @to, true, '{}', '{}')
), furthest AS MATERIALIZED (
    SELECT x.span, sum(x.pending)::bigint AS pending
      FROM (SELECT l.span, max(l.pending) AS pending FROM l WHERE l.group_name IS NOT NULL GROUP BY l.span, l.partition_id) x
     GROUP BY x.span
)
SELECT s.span, s.group_name, s.partitions, s.positions, s.behind, s.pending, s.leases, s.committed_at, s.oldest_at, s.age_ms, s.kind,
       f.pending, s.ready_at
  FROM (SELECT span, group_name, count(*) AS partitions, count(*) FILTER (WHERE known) AS positions,
               count(*) FILTER (WHERE pending > 0) AS behind, COALESCE(sum(pending), 0)::bigint AS pending,
               sum(leases)::bigint AS leases, max(committed_at) AS committed_at, min(oldest_at) AS oldest_at, max(age_ms) AS age_ms,
               min(kind) AS kind, min(ready_at) AS ready_at
          FROM l GROUP BY span, group_name) s
  LEFT JOIN furthest f ON f.span = s.span AND s.group_name IS NULL
 ORDER BY s.span, s.group_name

-- name: group_queues
-- The queues in which @group has a cursor or a subscription, by name. If it has more than 10,000
-- cursors, the other queues are searched instead: their first 10,000 partitions, and their blocks' counts.
-- Indexes: cursors_group, both of log_partitions by id and number, subscriptions_group and the primary keys.
WITH positions AS MATERIALIZED (
    SELECT c.partition_id FROM cursors c WHERE c.group_name = @group ORDER BY c.partition_id LIMIT 10001
), found AS MATERIALIZED (
    SELECT p.queue_id FROM positions c CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = c.partition_id LIMIT 1) p
     UNION
    SELECT s.queue_id FROM subscriptions s WHERE s.group_name = @group
     UNION
    SELECT s.queue_id FROM kafka_subscriptions s
     WHERE s.group_name = @group AND (SELECT true FROM kafka_groups(s.queue_id) k WHERE k.group_name = @group)
)
SELECT q.name
  FROM (SELECT f.queue_id FROM found f
         UNION ALL
        SELECT o.id FROM ((SELECT x.id FROM queues x WHERE (SELECT count(*) FROM positions) > 10000 AND x.id > 0 ORDER BY x.id)
                           EXCEPT SELECT f.queue_id FROM found f OFFSET 0) o
         WHERE COALESCE((SELECT true FROM log_partitions p WHERE p.queue_id = o.id AND p.number < 10000
                            AND (SELECT true FROM cursors c WHERE c.partition_id = p.id AND c.group_name = @group) ORDER BY p.number LIMIT 1),
                        (SELECT true FROM block_counts b WHERE b.queue_id = o.id AND b.group_name = @group AND b.positions > 0 ORDER BY b.block LIMIT 1))) u
 CROSS JOIN LATERAL (SELECT x.id, x.name, x.deleted_at FROM queues x WHERE x.id = u.queue_id LIMIT 1) q
 WHERE q.deleted_at IS NULL
 ORDER BY q.name

-- name: idle_queues
-- The queues that delete messages once groups have completed them, as in the function retention_due: at most @limit,
-- the smallest first. total counts all of them. Unless @names is null, only those queues count.
-- Locks: none. It reads the table queues once.
SELECT q.id, q.name, c.partitions, q.delete_completed, q.retention_groups, q.worker_groups, count(*) OVER () AS total
  FROM queues q
 CROSS JOIN LATERAL (SELECT COALESCE(max(p.number) + 1, 0) AS partitions FROM log_partitions p WHERE p.queue_id = q.id) c
 WHERE q.deleted_at IS NULL AND q.partitions > 0 AND deletes_completed(q) AND deletes_messages(q)
   AND (@names::text[] IS NULL OR q.name = ANY (@names::text[]))
 ORDER BY c.partitions, q.name
 LIMIT @limit

-- name: idle_awaited_groups
-- The workers and the kafka_groups of @queue. It leaves out a default group that
-- no option names and that has never read the queue, because worker_warnings reports that. Locks: none. Indexes: the primary keys.
SELECT w, false FROM queues q, unnest(queue_workers(q)) w
 WHERE q.id = @queue AND (q.worker_groups <> '{}' OR EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = @queue AND b.group_name = w))
 UNION ALL
SELECT group_name, true FROM kafka_groups(@queue)

-- name: idle_segments
-- Whether @queue stores a segment that is at least @age_ms milliseconds old, in the partitions numbered
-- from @from to below @below. It reads the first segment of each.
-- Locks: none. Indexes: log_partitions_queue_id_number_key, log_segments_pkey.
SELECT EXISTS (
    SELECT FROM log_partitions p
     CROSS JOIN LATERAL (SELECT x.created_at FROM log_segments x WHERE x.partition_id = p.id ORDER BY x.end_offset LIMIT 1) s
     WHERE p.queue_id = @queue AND p.number >= @from AND p.number < @below
       AND s.created_at <= now() - @age_ms::bigint * interval '1 millisecond')

-- name: idle_groups
-- The groups of @queue in the partitions numbered from @from to below @below, including the names in @groups.
--
-- A group keeps messages in a partition if another group has
-- passed a whole segment that it has yet to finish. waiting_ms is how long the oldest of them has been due
-- for the group. inactive_ms is the time since its last commit or the end of its last lease, and is
-- null if it has had neither. unread_ms is the longest that both have lasted in one partition.
-- reads is false for a name that is only in @groups. A paused group is not idle, and
-- is left out.
--
-- Locks: none. Indexes: those of offset_lag.
WITH l AS MATERIALIZED (
    SELECT g.*, max(g.next_offset) FILTER (WHERE g.known) OVER (PARTITION BY g.partition_id) AS furthest
      FROM offset_lag(ARRAY[@queue::bigint], ARRAY[@from::integer], ARRAY[@below::integer], true,
                       array_fill(1, ARRAY[cardinality(@groups::text[])]), @groups::text[]) g
     WHERE g.group_name IS NOT NULL
), subscribed AS MATERIALIZED (
    SELECT b.group_name, b.paused_at IS NOT NULL AS paused FROM subscriptions b WHERE b.queue_id = @queue::bigint
), marked AS (
    SELECT l.group_name, r.reads, l.furthest - l.next_offset AS behind,
           GREATEST(l.committed_at, l.lease_until, c.lease_until) AS active_at, NULLIF(GREATEST(l.ready_at, c.not_before), 'infinity') AS ready_at,
           CASE WHEN l.pending > 0 AND l.furthest > l.next_offset
                THEN (SELECT x.end_offset < l.furthest FROM log_segments x
                       WHERE x.partition_id = l.partition_id AND x.end_offset >= l.next_offset
                         -- A lone transaction marker is no message, but offset_lag counts it.
                         AND CASE WHEN x.end_offset > GREATEST(x.base_offset, l.next_offset) OR octet_length(x.header) < 32 THEN true
                                  ELSE get_byte(x.header, octet_length(x.header) - 13) & 1 = 0 END
                       ORDER BY x.end_offset LIMIT 1)
           END AS keeps
      FROM l
     CROSS JOIN LATERAL (SELECT l.known OR l.group_name COLLATE "C" IN (SELECT s.group_name FROM subscribed s) AS reads) r
      LEFT JOIN LATERAL (SELECT x.lease_until, x.not_before FROM cursors x
                          WHERE l.known AND x.partition_id = l.partition_id AND x.group_name = l.group_name COLLATE "C" LIMIT 1) c ON true
)
SELECT m.group_name, bool_or(m.reads), COALESCE(sum(m.behind) FILTER (WHERE m.keeps), 0)::bigint AS kept,
       COALESCE(EXTRACT(EPOCH FROM now() - min(m.ready_at) FILTER (WHERE m.keeps)) * 1000, 0)::bigint AS waiting_ms,
       (EXTRACT(EPOCH FROM now() - max(m.active_at)) * 1000)::bigint AS inactive_ms,
       COALESCE(EXTRACT(EPOCH FROM now() - min(GREATEST(m.ready_at, m.active_at)) FILTER (WHERE m.keeps)) * 1000, 0)::bigint AS unread_ms
  FROM marked m
 WHERE m.group_name COLLATE "C" NOT IN (SELECT s.group_name FROM subscribed s WHERE s.paused)
 GROUP BY m.group_name

-- name: seek_effects
-- The call of seek_effects.
SELECT skipped, gone FROM seek_effects(p_group => @group, p_partitions => @partitions, p_offsets => @offsets, p_time => @time)

-- name: groups_by_key
-- The groups that keep order by key in @queues. Locks: none. Index: subscriptions_key_order.
SELECT b.queue_id AS queue, b.group_name AS group FROM subscriptions b WHERE b.key_order AND b.queue_id = ANY (@queues::bigint[]) ORDER BY b.queue_id, b.group_name

-- name: groups_without_consumer
-- The groups of the given queues that no consumer has used yet. Locks: none. Index: subscriptions_pkey.
SELECT b.queue_id AS queue, b.group_name AS group FROM subscriptions b WHERE b.protocol = 'none' AND b.queue_id = ANY (@queues::bigint[])

-- name: group_convert
-- The call of group_convert.
SELECT group_convert(p_call => @call, p_queue => @queue, p_group => @group, p_slot => @slot, p_id => @id, p_rows => @rows, p_begun => @begun, p_pause => @pause,
                       p_keep_own => @keep_own, p_epoch => @epoch, p_partitions => @partitions, p_offsets => @offsets, p_keys => @keys)

-- name: offsets_topic_offsets
-- The offsets that __consumer_offsets shows for the partitions of each queue @queue, numbered from @first to below @end: those of the
-- cursors, and of HTTP groups that have none. An HTTP group lags only by messages that still exist. With record locks,
-- its offset is as far below the first record never acquired as it has unfinished records, so that a tool computes its lag.
-- http_lags says that an HTTP group has not reached the end of the partition.
-- Locks: none. Indexes: log_partitions_queue_id_number_key and the primary keys.
SELECT s.queue, p.number, o.group_name, o.committed, o.leader_epoch, o.metadata, (EXTRACT(EPOCH FROM o.committed_at) * 1000)::bigint AS committed_ms,
       (o.http AND o.committed <= (SELECT x.end_offset FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1)) IS TRUE AS http_lags
  FROM unnest(@queue::bigint[], @first::integer[], @end::integer[]) s(queue, lo, hi)
 CROSS JOIN LATERAL (SELECT x.id, x.number, x.start_offset, x.created_at FROM log_partitions x
                      WHERE x.queue_id = s.queue AND x.number >= s.lo AND x.number < s.hi ORDER BY x.number) p
 CROSS JOIN LATERAL (
       SELECT c.group_name, CASE WHEN c.kafka THEN COALESCE(c.committed, c.next_offset) ELSE GREATEST(c.next_offset, p.start_offset) END AS committed,
              c.leader_epoch, c.metadata, (SELECT l.committed_at FROM last_commit(c.committed_at, c.commit_set) l) AS committed_at, NOT c.kafka AS http
         FROM cursors c WHERE c.partition_id = p.id
        UNION ALL
       SELECT b.group_name, GREATEST(g.next_offset - COALESCE(h.unfinished, 0), p.start_offset), -1, '',
              COALESCE(h.acked_at, GREATEST(p.created_at, b.created_at)), true
         FROM (SELECT x.group_name, x.created_at FROM subscriptions x
                WHERE x.queue_id = s.queue AND x.protocol <> 'kafka' AND x.kind <> 'share'
                  AND (SELECT true FROM cursors c WHERE c.partition_id = p.id AND c.group_name = x.group_name) IS NULL OFFSET 0) b
        CROSS JOIN LATERAL group_position(p.id, b.group_name, b.created_at) g
         LEFT JOIN LATERAL (SELECT x.unfinished + x.retries AS unfinished, x.acked_at FROM share_progress x
                             WHERE x.partition_id = p.id AND x.group_name = b.group_name ORDER BY x.version DESC LIMIT 1) h ON true
       OFFSET 0) o

-- name: offsets_topic_groups
-- The records of each stored group, whoever coordinates it. Locks: none. Index: group_records_pkey.
SELECT r.group_id, array_agg(r.key) AS keys, array_agg(r.value) AS vals FROM group_records r WHERE r.slot >= 0 GROUP BY r.slot, r.group_id
