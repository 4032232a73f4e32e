-- Record locks: Kafka share groups and unordered groups.

-- name: share_state
-- The call of share_state_at, whether the group is paused, and whether it keeps order by key. Indexes: the primary keys.
SELECT s.state, b.paused_at IS NOT NULL, b.key_order IS TRUE
  FROM unnest(@partitions::bigint[]) WITH ORDINALITY u(id, i)
 CROSS JOIN LATERAL share_state_at(u.id, @group, statement_timestamp()) s
  LEFT JOIN LATERAL (SELECT x.paused_at, x.key_order FROM subscriptions x
                      WHERE x.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) AND x.group_name = @group LIMIT 1) b ON true
 ORDER BY u.i

-- name: share_apply
-- The call of share_apply, and the state that it left.
SELECT a.result, share_state(@partition, @group)
  FROM share_apply(
       p_call => @call, p_partition => @partition, p_group => @group, p_kind => @kind, p_reset => @reset,
       p_epoch => @epoch, p_acks => @acks, p_closed => @closed, p_wants => @wants, p_firsts => @firsts,
       p_lasts => @lasts, p_producers => @producers, p_batch_ends => @batch_ends, p_batch_totals => @batch_totals,
       p_done_leases => @done_leases, p_done_firsts => @done_firsts, p_done_lasts => @done_lasts, p_offsets => @offsets, p_keys => @keys) a(result)

-- name: share_apply_fast
-- The call of share_apply_fast.
SELECT * FROM share_apply_fast(
       p_queue => @queue, p_group => @group, p_kind => @kind, p_wait => @wait, p_call => @call, p_partition => @partition, p_reset => @reset,
       p_epoch => @epoch, p_first => @first, p_last => @last, p_latest => @latest, p_total => @total, p_locks_max => @locks_max,
       p_acks => @acks, p_ack_member => @ack_member, p_ack_first => @ack_first, p_ack_last => @ack_last, p_wants => @wants, p_member => @member,
       p_session => @session, p_skip => @skip, p_records => @records, p_lock_ms => @lock_ms, p_dead_letter => @dead_letter,
       p_keys_at => @keys_at, p_keys => @keys, p_rated => @rated)

-- name: share_apply_one
-- The call of share_apply_one. A call that is served has written rows, so its commit waits for the standby.
SELECT share_apply_one(
       p_queue => @queue, p_group => @group, p_kind => @kind, p_wait => @wait, p_call => @call, p_partition => @partition, p_reset => @reset,
       p_epoch => @epoch, p_first => @first, p_last => @last, p_latest => @latest, p_total => @total, p_locks_max => @locks_max,
       p_ack_member => @ack_member, p_ack_first => @ack_first, p_ack_last => @ack_last, p_member => @member,
       p_session => @session, p_skip => @skip, p_records => @records, p_lock_ms => @lock_ms, p_dead_letter => @dead_letter,
       p_key_order => @key_order, p_keys => @keys)

-- name: share_due
-- share_due for the next @limit rows of share_partitions after (@partition, @group). Indexes: the primary keys.
SELECT k.partition_id, k.group_name, d.due, NULL::interval
  FROM (SELECT x.partition_id, x.group_name FROM share_partitions x WHERE (x.partition_id, x.group_name) > (@partition, @group)
         ORDER BY x.partition_id, x.group_name LIMIT @limit) k
 CROSS JOIN LATERAL share_due(k.partition_id, k.group_name) d
 ORDER BY k.partition_id, k.group_name

-- name: share_check
-- share_due for up to @limit rows of share_partitions in the ascending @partitions, after (@partition, @group).
-- Indexes: the primary keys.
SELECT k.partition_id, k.group_name, d.due, d.next_at - now()
  FROM (SELECT x.partition_id, x.group_name FROM unnest(@partitions::bigint[]) WITH ORDINALITY u(id, i)
         CROSS JOIN LATERAL (SELECT y.partition_id, y.group_name FROM share_partitions y
                              WHERE u.id >= @partition AND y.partition_id = u.id AND (u.id > @partition OR y.group_name > @group) ORDER BY y.group_name) x
         ORDER BY u.i, x.group_name LIMIT @limit) k
 CROSS JOIN LATERAL share_due(k.partition_id, k.group_name) d
 ORDER BY k.partition_id, k.group_name

-- name: share_sweep
-- The call of share_sweep.
SELECT expired, more FROM share_sweep(@partition, @group)

-- name: share_waiting
-- A group's offsets in share_retries within a range, and those in share_ranges, to which they may just have moved.
-- Locks: none. Indexes: the primary keys.
SELECT r.record_offset FROM share_retries r
 WHERE r.partition_id = @partition AND r.group_name = @group AND r.record_offset BETWEEN @first AND @last
 UNION ALL
SELECT generate_series(GREATEST(r.first_offset, @first), LEAST(r.last_offset, @last)) FROM share_ranges r
 WHERE r.partition_id = @partition AND r.group_name = @group AND r.last_offset >= @first AND r.first_offset <= @last
 ORDER BY 1

-- name: keys_backlog_drop
-- The call of keys_backlog_drop.
SELECT keys_backlog_drop(p_partitions => @partitions, p_groups => @groups, p_before => @before)

-- name: share_init
-- The call of share_init.
SELECT share_init(@group, @queue, @partitions, @offsets)

-- name: share_alter
-- The call of share_alter.
SELECT share_alter(@call, @group, @slot, @slot_epoch, @partitions, @offsets)

-- name: share_group_find
-- The topics of share group @group, by name; no row if there is no such group.
-- Indexes: share_groups_pkey, subscriptions_group, queues_pkey.
SELECT ARRAY(SELECT q.topic_id FROM subscriptions b
              CROSS JOIN LATERAL (SELECT x.name, x.topic_id, x.deleted_at FROM queues x WHERE x.id = b.queue_id LIMIT 1) q
              WHERE b.group_name = @group AND q.deleted_at IS NULL ORDER BY q.name)
  FROM share_groups g WHERE g.group_name = @group

-- name: share_group_list
-- The names of all share groups. Index: share_groups_pkey.
SELECT group_name FROM share_groups ORDER BY group_name

-- name: share_replays_pending
-- The offsets among @offsets that were replayed to @group in @partition and are unfinished, each with
-- its key in dead_segments. Index: dead_letters_pending.
SELECT ARRAY[u.o, l.segment_end] FROM unnest(@offsets::bigint[]) u(o)
 CROSS JOIN LATERAL (SELECT x.segment_end FROM dead_letters x
                      WHERE x.partition_id = @partition AND x.group_name = @group AND x.record_offset BETWEEN u.o AND u.o AND x.replay = 'pending'
                      ORDER BY x.record_offset LIMIT 1) l

-- name: share_replays_purge
-- Deletes up to @limit dead letters whose replay is done. Index: dead_letters_done.
SELECT CASE WHEN d.ids IS NULL THEN 0 ELSE dead_letters_delete(gen_random_uuid(), d.ids) END
  FROM (SELECT array_agg(x.id) AS ids FROM (SELECT l.id FROM dead_letters l WHERE l.replay = 'done' AND l.id > 0 ORDER BY l.id LIMIT @limit) x) d

-- name: unordered_extend
-- The call of unordered_extend.
SELECT renewed, until FROM unordered_extend(@lease, @ms)

-- name: unordered_release
-- The call of unordered_release.
SELECT group_name, partition_id FROM unordered_release(@lease, @keep)

-- name: unordered_leased
-- The offset ranges that @lease of @group holds in @partition. With @canceled, also those of its canceled
-- messages that await an ack. Indexes: the primary keys.
SELECT ARRAY[r.first_offset, r.last_offset] FROM share_ranges r
 WHERE r.partition_id = @partition AND r.group_name = @group AND r.state = 'acquired' AND r.member = @lease AND r.due_at > clock_timestamp()
   AND r.last_offset >= (SELECT x.start_offset FROM share_progress x WHERE x.partition_id = @partition AND x.group_name = @group ORDER BY x.version DESC LIMIT 1)
 UNION ALL
SELECT ARRAY[d.record_offset, d.record_offset] FROM canceled_deliveries d WHERE @canceled AND d.holder = @lease AND d.partition_id = @partition AND d.group_name = @group
 ORDER BY 1

-- name: unordered_completed
-- The offsets that the unexpired @lease of @group received in @partition, and that are now
-- finished without a dead letter. Indexes: dead_letters_place and the primary keys.
SELECT o.o FROM leases l
 CROSS JOIN LATERAL (SELECT x AS progress FROM share_progress x WHERE x.partition_id = @partition AND x.group_name = @group ORDER BY x.version DESC LIMIT 1) s
 CROSS JOIN LATERAL lease_grants(l.grants) g
 CROSS JOIN LATERAL stored_grants(g.grants) r
 CROSS JOIN LATERAL generate_series(r.first_offset, r.last_offset) o(o)
 WHERE l.id = @lease AND l.group_name = @group AND l.until > clock_timestamp()
   AND g.partition_id = @partition AND g.reset_id = (s.progress).reset_id
   AND NOT share_unfinished(s.progress, o.o)
   AND (SELECT d.id FROM dead_letters d WHERE d.partition_id = @partition AND d.record_offset BETWEEN o.o AND o.o AND d.group_name = @group AND d.replay IS NULL
         ORDER BY d.record_offset LIMIT 1) IS NULL
 ORDER BY o.o

-- name: share_confirm
-- The call of share_confirm.
SELECT share_confirm(@call, @want, @partition, @group, @member, @session, @lock_ms)

-- name: share_undo
-- The call of share_undo.
SELECT share_undo(@call, @want, @partition, @group, @member, @session)
