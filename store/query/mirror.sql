-- Topics that are copied from Kafka.

-- name: mirror_begin
-- The call of mirror_begin.
SELECT mirror_begin(@queue, @cluster, @topic, @partitions, @configs)

-- name: mirror_promote
-- The call of mirror_promote.
SELECT verdict, unread FROM mirror_promote(@queue, @ends, @force)

-- name: mirror_list
-- The fields of store.Mirror for the queues with ids from @first to @last, by name. The configs are read
-- only for a single queue, and the groups only for several. A stall ends when no mirror repeats it.
-- Indexes: mirrors_pkey, queues_pkey, mirror_offsets_pkey and that of log_partitions by queue.
SELECT m.queue_id, q.name, q.partitions, m.source_cluster, m.source_topic, CASE WHEN @first::bigint = @last::bigint THEN m.configs END,
       CASE WHEN @first <> @last THEN (
           SELECT array_agg(DISTINCT g.name ORDER BY g.name) FROM log_partitions p
            CROSS JOIN unnest(ARRAY(SELECT o.group_name FROM mirror_offsets o WHERE o.partition_id = p.id)) g(name)
            WHERE p.queue_id = m.queue_id) END,
       m.started_at, m.promoted_at, m.reported_at, m.lag, m.seconds_left, m.error,
       CASE WHEN m.promoted_at IS NULL AND m.stalled_at >= statement_timestamp() - interval '30 seconds' THEN m.stalled ELSE '' END,
       m.caught_up_at, statement_timestamp()
  FROM mirrors m
 CROSS JOIN LATERAL (SELECT x.name, x.partitions FROM queues x WHERE x.id = m.queue_id AND x.deleted_at IS NULL LIMIT 1) q
 WHERE m.queue_id BETWEEN @first AND @last
 ORDER BY q.name

-- name: mirror_partition_list
-- The fields of store.MirrorPartition for @queue, by number. Partitions that were added after the
-- promotion are left out. Indexes: log_partitions_queue_id_number_key and the primary keys.
SELECT p.start_offset, COALESCE(e.promoted_end, t.end_offset + 1, 0), COALESCE(e.source_epoch, -1)
  FROM log_partitions p
  LEFT JOIN LATERAL (SELECT x.source_epoch, x.promoted_end FROM mirror_partitions x WHERE x.partition_id = p.id LIMIT 1) e ON true
  LEFT JOIN LATERAL (SELECT x.end_offset FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
 WHERE p.queue_id = @queue AND (e.promoted_end IS NOT NULL OR (SELECT q.mirrored FROM queues q WHERE q.id = @queue))
 ORDER BY p.number

-- name: mirror_report
-- Stores the progress of the mirrored topics named @topics. caught_up_at only rises. A row that is locked
-- is skipped, because the next report follows soon. A stalled report keeps the time and the lag.
-- Locks: rows of mirrors, without waiting. Indexes: queues_name, mirrors_pkey.
WITH report AS MATERIALIZED (
    SELECT l.queue_id, u.lag, u.seconds_left, u.age_ms, u.error, u.stalled
      FROM unnest(@topics::text[], @lags::bigint[], @seconds_left::bigint[], @caught_up_ms_ago::bigint[], @errors::text[], @stalled::text[]) u(name, lag, seconds_left, age_ms, error, stalled)
     CROSS JOIN LATERAL (SELECT x.id FROM queues x WHERE x.name = u.name AND x.deleted_at IS NULL LIMIT 1) q
     CROSS JOIN LATERAL (SELECT x.queue_id FROM mirrors x WHERE x.queue_id = q.id AND x.promoted_at IS NULL FOR NO KEY UPDATE SKIP LOCKED) l
)
UPDATE mirrors m
   SET reported_at = CASE WHEN r.stalled = '' THEN statement_timestamp() ELSE m.reported_at END,
       lag = CASE WHEN r.stalled = '' THEN r.lag ELSE m.lag END,
       error = CASE WHEN r.stalled = '' THEN r.error ELSE m.error END,
       seconds_left = r.seconds_left, stalled = r.stalled, stalled_at = CASE WHEN r.stalled <> '' THEN statement_timestamp() END,
       caught_up_at = GREATEST(m.caught_up_at, statement_timestamp() - r.age_ms * interval '1 millisecond')
  FROM report r WHERE m.queue_id = r.queue_id
RETURNING true

-- name: mirror_offsets
-- The call of mirror_offsets_copy.
SELECT @group::text, @share::boolean, o_active, o_behind, o_reported_at, o_used FROM mirror_offsets_copy(@group, @slot, @id, @share, @partition, @offset, @metadata, @validate)

-- name: mirror_group_list
-- The fields of store.MirrorGroup for all groups, by name. Index: mirror_groups_pkey.
SELECT group_name, share, active, behind, reported_at FROM mirror_groups WHERE group_name > '' ORDER BY group_name

-- name: mirror_import
-- The call of mirror_import.
SELECT status, log_start, next_offset, source_epoch
  FROM mirror_import(
       p_epoch => @epoch, p_partition => @partition, p_cluster => @cluster, p_topic => @topic, p_from => @from,
       p_next => @next, p_start => @start, p_source_epoch => @source_epoch, p_segments => @segments, p_base => @base,
       p_end => @end, p_max_ts => @max_ts, p_created => @created, p_records => @records, p_size => @size,
       p_bytes => @bytes, p_header => @header, p_data => @data, p_source => @source, p_window => @window,
       p_ids_item => @ids_item, p_ids_base => @ids_base, p_ids_at => @ids_at, p_hashes => @hashes, p_ttls => @ttls)

-- name: mirror_transactions_put
-- Stores the source's transactional ids @ids. Locks: their rows, in key order. Index: mirror_transactions_pkey.
INSERT INTO mirror_transactions (id, producer_id, committed_epoch, copied_at)
SELECT DISTINCT ON (u.id, u.producer_id) u.*, statement_timestamp()
  FROM unnest(@ids::bytea[], @producers::bigint[], @epochs::integer[]) u(id, producer_id, committed_epoch) ORDER BY u.id, u.producer_id
    ON CONFLICT (id, producer_id) DO UPDATE SET committed_epoch = EXCLUDED.committed_epoch, copied_at = EXCLUDED.copied_at
RETURNING true

-- name: mirror_transaction_find
-- The fields of store.MirrorTransaction for @id and @producer. Index: mirror_transactions_pkey.
SELECT convert_from(id, 'UTF8'), producer_id, committed_epoch FROM mirror_transactions WHERE id = @id AND producer_id = @producer

-- name: mirror_transactions_expire
-- Deletes up to @limit of the source's transactional ids that were copied @age_ms milliseconds ago or earlier.
-- Locks: those rows, skipped if locked. Index: mirror_transactions_copied.
DELETE FROM mirror_transactions d WHERE d.ctid = ANY (ARRAY(
    SELECT t.ctid FROM mirror_transactions t WHERE t.copied_at <= statement_timestamp() - @age_ms::bigint * interval '1 millisecond'
     ORDER BY t.copied_at LIMIT @limit FOR UPDATE SKIP LOCKED))
RETURNING true
