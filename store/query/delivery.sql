-- Claims, acknowledgments, leases and dead letters.

-- name: claim
-- The call of claim. A retry that finds its lease waits for the standby; an empty poll does not.
SELECT partition_id, refusal, until_ms, next_offset, lease_end, acked, end_offset, base_offset, created_at,
       max_timestamp, leader_epoch, records, size, header, data, delivered_to, delivered_times, last_stable, aborted, uncounted, expired_to, replays
  FROM claim(
       p_group => @group, p_partitions => @partitions, p_most => @most, p_batch => @batch, p_bytes => @bytes,
       p_lease => @lease, p_lease_ms => @lease_ms, p_confirm => @confirm, p_many => @many)
 WHERE CASE WHEN refusal IS NULL THEN standby_wait() ELSE true END

-- name: ack
-- The call of ack.
SELECT ack(@call, @acks, @acked_max)

-- name: ids_resolve
-- The call of ids_resolve.
SELECT i, off FROM ids_resolve(@partition, @from, @hashes, @uid_hi, @uid_lo)

-- name: deliver_fast
-- The call of deliver_fast.
SELECT acked, claim, lease_ms, next_offset, lease_end, last_stable,
       end_offset, base_offset, created_at, max_timestamp, leader_epoch, records, size, header, data
  FROM deliver_fast(
       p_call => @call, p_ack_group => @ack_group, p_ack_partition => @ack_partition, p_ack_lease => @ack_lease,
       p_first => @first, p_last => @last, p_group => @group, p_partition => @partition, p_lease => @lease,
       p_lease_ms => @lease_ms, p_batch => @batch, p_bytes => @bytes, p_held_base => @held_base, p_held_end => @held_end,
       p_held_size => @held_size, p_rated => @rated, p_new => @new)

-- name: acks_fast
-- deliver_fast for a call without claims.
SELECT acks_fast(@call, @ack_group, @ack_partition, @ack_lease, @first, @last)

-- name: claims_fast
-- deliver_fast for a call without acks and new cursors.
SELECT NULL::jsonb, c.* FROM claims_fast(
       p_group => @group, p_partition => @partition, p_lease => @lease, p_lease_ms => @lease_ms, p_batch => @batch, p_bytes => @bytes,
       p_held_base => @held_base, p_held_end => @held_end, p_held_size => @held_size, p_rated => @rated) c

-- name: lease_extend
-- The call of lease_extend.
SELECT renewed, until FROM lease_extend(@lease, @ms)

-- name: lease_find
-- The group and partitions of @lease. Index: leases_pkey.
SELECT group_name, partitions FROM leases WHERE id = @lease

-- name: lease_release
-- The call of lease_release.
SELECT group_name, partition_id FROM lease_release(@lease, @keep)

-- name: leased_spans
-- The ranges of offsets for which the lease @lease of an ordered group may send acks in a partition, because it is live or accepts late
-- acks. A range of the log starts at the group's next offset, or at a lower one that was canceled under the lease.
-- Indexes: cursor_replays_leased and the primary keys.
SELECT s.first, s.last FROM cursors c
 CROSS JOIN LATERAL (SELECT c.lease_id = @lease AND c.lease_until > clock_timestamp() AS live OFFSET 0) l
 CROSS JOIN LATERAL (
       SELECT LEAST(c.next_offset, (SELECT d.record_offset FROM canceled_deliveries d
                                     WHERE d.holder = @lease::uuid::text AND d.partition_id = c.partition_id AND d.group_name = c.group_name
                                     ORDER BY d.record_offset LIMIT 1)),
              CASE WHEN l.live THEN c.lease_end
                   WHEN c.late_lease = @lease AND c.delivery_as_of = c.committed_at THEN c.late_offsets[cardinality(c.late_offsets)] END
        UNION ALL
       SELECT r.record_offset, r.record_offset FROM leased_replays(@lease, c.partition_id) r WHERE l.live OR r.late) s(first, last)
 WHERE c.partition_id = @partition AND c.group_name = @group AND s.last >= 0
 ORDER BY s.first

-- name: leases_purge
-- The call of leases_purge.
SELECT deleted, upto FROM leases_purge(@after, @keep, @rows)

-- name: lease_confirm
-- The call of lease_confirm.
SELECT partition_id, delivered_to, delivered_times FROM lease_confirm(@lease, @last)

-- name: dead_letter_list
-- The dead letters of @queue with ids from @first_id to @last_id, oldest first: at most @limit,
-- after skipping @skip. The other parameters are filters, which match everything if null.
--
-- With @count, each row has the number of all matches, which takes a scan of them.
-- Indexes: dead_letters_queue, log_partitions_pkey.
WITH matches AS NOT MATERIALIZED (
    SELECT l.* FROM dead_letters l
     WHERE l.queue_id = @queue AND l.id BETWEEN @first_id AND @last_id AND l.replay IS NULL
       AND (@group::text IS NULL OR l.group_name = @group)
       AND (@partition::bigint IS NULL OR l.partition_id = @partition)
       AND (@ids::bigint[] IS NULL OR l.id IN (SELECT unnest(@ids)))  -- hashed, unlike = ANY
       AND (@offset::bigint IS NULL OR l.record_offset = @offset)
       AND filter_matches(l.reason, l.died_at, @error, @failed_from, @failed_before)
       AND (@groups::text[] IS NULL OR l.group_name = ANY (@groups))
)
SELECT l.id, l.partition_id, p.name, l.group_name, l.record_offset, COALESCE(l.segment_end, -1), l.failures, l.reason, l.died_at,
       (SELECT count(*) FROM matches WHERE @count), l.aborted
  FROM (SELECT m.* FROM matches m ORDER BY m.id LIMIT @limit OFFSET @skip) l
 CROSS JOIN LATERAL (SELECT x.name FROM log_partitions x WHERE x.id = l.partition_id LIMIT 1) p
 ORDER BY l.id

-- name: dead_letter_newest
-- The highest id among the dead letters of @queue, hidden ones included, or 0. Index: dead_letters_queue.
SELECT COALESCE((SELECT l.id FROM dead_letters l WHERE l.queue_id BETWEEN @queue AND @queue ORDER BY l.queue_id DESC, l.id DESC LIMIT 1), 0)

-- name: dead_letter_groups
-- The groups that have dead letters in @queue. Index: dead_letters_queue.
SELECT DISTINCT l.group_name FROM dead_letters l WHERE l.queue_id = @queue AND l.replay IS NULL ORDER BY 1

-- name: dead_segments_find
-- The segments that hold dead letters, with @keys in @partitions, in that order. The list
-- ends with the segment that brings it to @bytes bytes. A segment that was deleted has an end of -1.
-- Index: dead_segments_pkey.
SELECT s.partition, COALESCE(s.last_offset, s.end_offset, -1), COALESCE(s.base_offset, 0), COALESCE(s.created_at, now()),
       COALESCE(s.max_timestamp, 0), COALESCE(s.leader_epoch, 0), COALESCE(s.records, 0), COALESCE(s.size, 0), s.header, s.data
  FROM (SELECT k.n, k.partition, d.*, sum(d.size) OVER (ORDER BY k.n ROWS UNBOUNDED PRECEDING EXCLUDE CURRENT ROW) AS before
          FROM unnest(@partitions::bigint[], @keys::bigint[]) WITH ORDINALITY k(partition, key, n)
          LEFT JOIN LATERAL (SELECT x.* FROM dead_segments x WHERE x.partition_id = k.partition AND x.end_offset = k.key LIMIT 1) d ON true) s
 WHERE (s.before >= @bytes::bigint) IS NOT TRUE
 ORDER BY s.n

-- name: dead_letters_delete
-- The call of dead_letters_delete.
SELECT dead_letters_delete(@call, @ids)

-- name: partition_locate
-- The queue name, partition name and log start of @partition. There is no row if the partition or its queue
-- was deleted. Indexes: log_partitions_pkey, queues_pkey.
SELECT q.name, p.name, p.start_offset
  FROM log_partitions p
 CROSS JOIN LATERAL (SELECT x.name, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
 WHERE p.id = @partition AND q.deleted_at IS NULL

-- name: leases_of_pop
-- The leases whose ids differ from one of @first only in the last four bytes. Index: leases_pkey.
SELECT l.id FROM unnest(@first::uuid[]) f
 CROSS JOIN LATERAL (SELECT x.id FROM leases x
                      WHERE x.id BETWEEN (left(f::text, 28) || '00000000')::uuid AND (left(f::text, 28) || 'ffffffff')::uuid OFFSET 0) l

-- name: last_attempts
-- The positions, from 0, of the given leased jobs that a failure would not deliver to @group again. Locks: none. Indexes: those of job_state.
SELECT u.i - 1 FROM unnest(@partitions::bigint[], @offsets::bigint[]) WITH ORDINALITY u(partition_id, o, i)
 CROSS JOIN LATERAL job_state(u.partition_id, @group, u.o) j
 WHERE (SELECT ack_verdict(q, 'failed', j.failures + 1, false, NULL) FROM queues q
         WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.partition_id)) <> 'redeliver'
