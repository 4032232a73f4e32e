-- Background work in the first partitions of each queue, and in the blocks of large queues.

-- name: first_partitions
-- Up to @limit partitions with numbers below 1,000, by queue and number, from @queue and @number on.
-- Indexes: queues_pkey, log_partitions_queue_id_number_key.
SELECT q.id, p.number, p.id
  FROM (SELECT x.id FROM queues x WHERE x.id >= @queue AND x.deleted_at IS NULL ORDER BY x.id) q
 CROSS JOIN LATERAL (SELECT x.id, x.number FROM log_partitions x
                      WHERE x.queue_id = q.id AND x.number >= CASE WHEN q.id = @queue THEN @number ELSE 0 END AND x.number < 1000
                      ORDER BY x.number LIMIT @limit) p
 ORDER BY q.id, p.number LIMIT @limit

-- name: first_shared_partitions
-- The statement first_partitions for the queues that have share state, which are found by one lookup each.
-- Indexes: share_partitions_queue, log_partitions_queue_id_number_key.
WITH RECURSIVE q(id) AS (
    (SELECT x.queue_id FROM share_partitions x WHERE x.queue_id >= @queue ORDER BY x.queue_id LIMIT 1)
     UNION ALL
    SELECT n.queue_id FROM q CROSS JOIN LATERAL (SELECT x.queue_id FROM share_partitions x WHERE x.queue_id > q.id ORDER BY x.queue_id LIMIT 1) n
)
SELECT q.id, p.number, p.id
  FROM q
 CROSS JOIN LATERAL (SELECT x.id, x.number FROM log_partitions x
                      WHERE x.queue_id = q.id AND x.number >= CASE WHEN q.id = @queue THEN @number ELSE 0 END AND x.number < 1000
                      ORDER BY x.number LIMIT @limit) p
 LIMIT @limit

-- name: block_queues
-- The queues that have blocks. It reads the table queues once. Indexes: those of partition_count.
SELECT q.id FROM (SELECT x.id FROM queues x WHERE x.partitions >= 1000 AND x.deleted_at IS NULL ORDER BY x.id) q
 CROSS JOIN LATERAL partition_count(q.id) c WHERE c.partitions > 1000

-- name: blocks_advance
-- The call of blocks_advance.
SELECT blocks_advance(@queue, @tasks, @limit)

-- name: blocks_mark
-- The call of blocks_mark.
SELECT blocks_mark(@queue, @tasks, @blocks, @changes, NULL)

-- name: blocks_due
-- The time, and those of @queues in which @task is due. Index: block_tasks_due.
SELECT now(), ARRAY(SELECT u.id FROM unnest(@queues::bigint[]) u(id)
                     WHERE (SELECT x.due_at <= now() FROM block_tasks x WHERE x.queue_id = u.id AND x.task = @task ORDER BY x.due_at LIMIT 1))

-- name: block_take
-- The block of @queue in which @task has been due longest, if that is since @due_at or earlier, with its
-- partitions. With @changed_first, blocks with changes go first. It is due again after @retry, in case the visit does not
-- end. The commit is asynchronous.
-- Locks: the task's row, skipped if locked. Indexes: block_tasks_changed, block_tasks_due, log_partitions_queue_id_number_key.
UPDATE block_tasks t SET due_at = now() + @retry::interval, changes = 0, version = t.version + 1
  FROM (SELECT * FROM (SELECT x.ctid, x.changes FROM block_tasks x WHERE @changed_first AND x.queue_id = @queue AND x.task = @task AND x.due_at <= @due_at AND x.changes > 0
                        ORDER BY x.due_at, x.block LIMIT 1 FOR UPDATE SKIP LOCKED) changed
         UNION ALL
        SELECT * FROM (SELECT x.ctid, x.changes FROM block_tasks x WHERE x.queue_id = @queue AND x.task = @task AND x.due_at <= @due_at
                        ORDER BY x.due_at, x.block LIMIT 1 FOR UPDATE SKIP LOCKED) oldest
         LIMIT 1) due
 WHERE t.ctid = due.ctid AND set_config('synchronous_commit', 'off', true) <> ''
RETURNING t.block, t.version, due.changes, now() - t.changed_at,
          ARRAY(SELECT p.id FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = @queue AND x.number >= 250 * t.block AND x.number < 250 * (t.block + 1)
                                   ORDER BY x.number) p ORDER BY p.id)

-- name: block_finish
-- Makes @task due in @block of @queue after @retry, or never if that is null. If the task was marked
-- or taken since @version, an earlier time stays. The commit is asynchronous.
-- Locks: the task's row. Index: block_tasks_pkey.
UPDATE block_tasks t
   SET due_at = LEAST(CASE WHEN t.version <> @version THEN t.due_at END, now() + @retry::interval, 'infinity'), version = t.version + 1
 WHERE (t.queue_id, t.task, t.block) = (@queue, @task, @block) AND set_config('synchronous_commit', 'off', true) <> ''

-- name: block_counts_save
-- The call of block_counts_save.
SELECT block_counts_save(@queue, @block, @version, @counts)

-- name: block_counts_sum
-- The stored counts of @queue, from block 4 up to block @below or the first block without any. Blocks
-- with the same groups are added up. A group that has since been deleted or subscribed anew is left
-- out. Each row has the block at which the sums end.
-- Locks: none. Indexes: block_counts_pkey, subscriptions_pkey, cursors_group.
WITH counted AS MATERIALIZED (
    SELECT 4 + count(*) AS end_block
      FROM (SELECT x.block, row_number() OVER (ORDER BY x.block) AS n FROM block_counts x
             WHERE x.queue_id = @queue AND x.block < @below AND x.group_name = '') b
     WHERE b.block = b.n + 3
), sums AS (
    SELECT x.group_set, x.group_name, x.subscription, min(x.kind) AS kind, sum(x.partitions) AS partitions, sum(x.positions) AS positions,
           sum(x.behind) AS behind, sum(x.pending) AS pending, sum(x.leases) AS leases, max(x.committed_at) AS committed_at,
           min(x.oldest_at) AS oldest_at, min(x.ready_at) AS ready_at, sum(x.furthest) AS furthest, sum(x.offset_sum) AS offset_sum,
           sum(x.appended) AS appended, sum(x.appended_bytes) AS appended_bytes, sum(x.size_bytes) AS size_bytes, sum(x.deleted) AS deleted
      FROM block_counts x WHERE x.queue_id = @queue AND x.block < (SELECT c.end_block FROM counted c)
     GROUP BY x.group_set, x.group_name, x.subscription
), judged AS (
    SELECT s.*, s.group_name = '' OR COALESCE(
               s.subscription = (SELECT b.version FROM basis_version(@queue, s.group_name) b),
               s.subscription IS NULL AND (SELECT true FROM cursors c WHERE c.group_name = s.group_name ORDER BY c.partition_id LIMIT 1), false) AS valid
      FROM sums s
), adjusted AS (
    SELECT j.*, CASE WHEN bool_and(j.valid) OVER same THEN j.furthest
                     WHEN j.group_name = '' THEN max(j.pending) FILTER (WHERE j.valid AND j.group_name <> '') OVER same END AS valid_furthest
      FROM judged j WINDOW same AS (PARTITION BY j.group_set)
)
SELECT (SELECT c.end_block FROM counted c), dense_rank() OVER (ORDER BY a.group_set), NULLIF(a.group_name, ''), a.partitions, a.positions, a.behind,
       a.pending::bigint, a.leases, a.committed_at, a.oldest_at,
       (EXTRACT(EPOCH FROM now() - CASE WHEN a.ready_at > now() THEN now() ELSE a.ready_at END) * 1000)::bigint, a.kind, a.valid_furthest::bigint, a.ready_at,
       a.offset_sum, a.appended::bigint, a.appended_bytes::bigint, a.size_bytes::bigint, a.deleted::bigint
  FROM adjusted a WHERE a.valid ORDER BY a.group_set, a.group_name

-- name: blocks_lagging
-- Up to @limit blocks of @queue in which one of @groups had the oldest due messages at the last
-- count. A group without a row there has not finished any. Index: block_counts_pkey.
SELECT x.block FROM block_counts x
 WHERE x.queue_id = @queue AND (x.group_name = ANY (@groups::text[]) OR x.group_name = '')
 GROUP BY x.block
HAVING min(x.ready_at) FILTER (WHERE x.group_name <> '') IS NOT NULL OR count(*) <= cardinality(@groups) AND min(x.ready_at) IS NOT NULL
 ORDER BY CASE WHEN count(*) > cardinality(@groups) THEN min(x.ready_at) FILTER (WHERE x.group_name <> '') ELSE min(x.ready_at) END
 LIMIT @limit

-- name: subscribed_groups
-- The groups that have a subscription to one of @queues. Locks: none. Index: subscriptions_pkey.
SELECT q.id, b.group_name, b.kind
  FROM unnest(@queues::bigint[]) q(id)
 CROSS JOIN LATERAL (SELECT x.group_name, x.kind FROM subscriptions x WHERE x.queue_id = q.id OFFSET 0) b

-- name: unfinished_numbers
-- The groups that have a subscription to @queue, each with the numbers of the partitions that it may
-- not have finished. They are null unless its checkpoint rules out all but about @limit.
-- Locks: none. Indexes: log_txns_feed and the primary keys.
SELECT b.group_name, b.kind,
       CASE WHEN NOT c.more AND cardinality(c.ids) <= @limit THEN ARRAY(
           SELECT p.number FROM unnest(c.ids) u(id) CROSS JOIN LATERAL (SELECT x.number FROM log_partitions x WHERE x.id = u.id LIMIT 1) p) END
  FROM subscriptions b
  LEFT JOIN LATERAL (
        SELECT f.more, f.partitions || ARRAY(SELECT x.partition_id FROM checkpoint_rows(@queue, b.group_name, k.rows_from, '-infinity', 0, 'infinity', @limit + 1) x) AS ids
          FROM (SELECT x.feed_position, x.rows_from FROM group_checkpoints x
                 WHERE x.queue_id = @queue AND x.group_name = b.group_name AND x.scan_from IS NULL
                   AND x.basis = (SELECT y.basis FROM checkpoint_basis(@queue, b.group_name) y) LIMIT 1) k
         CROSS JOIN LATERAL feed_read(@queue, k.feed_position, 10 * @limit) f OFFSET 0) c ON true
 WHERE b.queue_id = @queue
