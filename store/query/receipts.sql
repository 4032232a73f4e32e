-- The receipts of jobs that applications have completed in their own transactions.

-- name: receipts_new
-- One row with the unsettled receipts of the transactions from @from on, and of those in @running that have ended. It ends after
-- the transaction that reaches @limit receipts, and more is then true. from and running continue after it.
-- Locks: none. Index: job_receipts_new.
WITH snapshot AS MATERIALIZED (
    SELECT pg_snapshot_xmax(s)::text::bigint AS next_xact, ARRAY(SELECT pg_snapshot_xip(s)::text::bigint) AS running FROM pg_current_snapshot() s
), page AS MATERIALIZED (
    SELECT r.* FROM job_receipts r WHERE r.settled_at IS NULL AND r.xact >= @from::bigint ORDER BY r.xact FETCH FIRST (@limit::integer) ROWS WITH TIES
), paged AS (
    SELECT count(*) >= @limit AS more, max(p.xact) + 1 AS next_xact FROM page p
)
SELECT r.partitions, r.groups, r.offsets, r.generations, paged.more, s.running, LEAST(CASE WHEN paged.more THEN paged.next_xact END, s.next_xact) AS from
  FROM snapshot s, paged,
       (SELECT array_agg(u.partition_id) AS partitions, array_agg(u.group_name) AS groups, array_agg(u.record_offset) AS offsets, array_agg(u.generation) AS generations
          FROM (SELECT p.* FROM page p
                 UNION ALL
                SELECT r.* FROM job_receipts r
                 WHERE r.settled_at IS NULL AND r.xact = ANY (ARRAY(SELECT x FROM snapshot, unnest(@running::bigint[]) x WHERE x < @from AND x <> ALL (running)))) u) r

-- name: receipts_settle
-- The call of receipts_settle.
SELECT receipts_settle(p_partitions => @partitions, p_groups => @groups, p_offsets => @offsets, p_generations => @generations)

-- name: receipts_complete
-- The call of receipts_complete.
SELECT receipts_complete(p_partition => @partition, p_group => @group, p_offsets => @offsets, p_ids => @ids, p_acked_max => @acked_max)

-- name: receipts_purge
-- The call of receipts_purge.
SELECT deleted, upto FROM receipts_purge(p_from => @from, p_rows => @rows)

-- name: receipts_among
-- Those of @offsets whose jobs have a receipt. Locks: none. Indexes: the primary keys.
SELECT o FROM unnest(@offsets::bigint[]) o, job_receipt(@partition, @group, o)

-- name: receipts_of_lease
-- The jobs of the statement jobs_canceled, and whether each has a receipt. Locks: none. Indexes: the primary keys.
SELECT d.message_id AS id, d.partition_id, d.record_offset AS offset, EXISTS (SELECT FROM job_receipt(d.partition_id, d.group_name, d.record_offset)) AS completed
  FROM canceled_deliveries d WHERE d.holder = @lease ORDER BY d.partition_id, d.group_name, d.record_offset

-- name: sink_start
-- The call of sink_start.
SELECT verdict, groups
  FROM sink_start(p_topic => @topic, p_group => @group, p_kind => @kind, p_oid => @oid, p_name => @name,
                  p_default => @default, p_fallback => @fallback, p_allowed => @allowed)

-- name: sink_report
-- The call of sink_report.
SELECT FROM sink_report(p_topic => @topic, p_group => @group, p_instance => @instance, p_waits => @waits, p_reports_max => @reports_max)

-- name: sinks_waiting
-- The call of sinks_waiting.
SELECT topic, group_name AS group, waits, longest FROM sinks_waiting(p_topic => @topic)

-- name: sink_order
-- What decides the order of a row's records in a topic, for a group.
SELECT partitions, placement, grown_at, older_partitions, dead_offsets, trimmed_to
  FROM sink_order(p_topic => @topic, p_group => @group, p_partition => @partition, p_offset => @offset)
