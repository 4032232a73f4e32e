-- Single jobs, and the pausing of groups.

-- name: job_group
-- Group @group in @queue: its kind, or '' without a subscription; whether it is paused; whether it has cursors there, checked only
-- without a subscription or in a topic; whether Kafka consumers read for it; and, without a subscription, whether the queue has
-- another group; and up to 100 records at which its sinks wait. @slot and @id are the slot and id of the Kafka consumer group of that
-- name. Indexes: those of group_has_cursor and sink_waits.
SELECT COALESCE(b.kind, ''), b.paused_at IS NOT NULL, c.offsets,
       COALESCE(b.kind, 'ordered') = 'ordered' AND (group_members(@slot, @id) > 0 OR group_protocol(@queue, @group) = 'kafka'),
       b.kind IS NULL AND (
           EXISTS (SELECT FROM subscriptions x WHERE x.queue_id = @queue)
           OR EXISTS (SELECT FROM (SELECT x.id FROM log_partitions x WHERE x.queue_id = @queue ORDER BY x.number LIMIT 1000) p
                       CROSS JOIN LATERAL (SELECT FROM cursors x WHERE x.partition_id = p.id AND x.group_name <> @group LIMIT 1) other)),
       (SELECT jsonb_agg(w.wait)
          FROM (SELECT x.wait FROM sink_waits(q.name) x WHERE x.group_name = @group AND x.wait ? 'offset' ORDER BY x.waited_ms DESC LIMIT 100) w)
  FROM queues q
  LEFT JOIN LATERAL (SELECT x.kind, x.paused_at FROM subscriptions x WHERE x.queue_id = q.id AND x.group_name = @group LIMIT 1) b ON true
 CROSS JOIN LATERAL (SELECT CASE WHEN b.kind IS NULL OR b.kind = 'ordered' AND q.fixed THEN group_has_cursor(@queue, @group, true) ELSE false END AS offsets OFFSET 0) c
 WHERE q.id = @queue AND (q.deleted_at IS NULL) IS TRUE

-- name: job_states
-- The call of job_state for @group and @offsets of @partition.
SELECT u.o, j.state, COALESCE(j.deliveries, 0), COALESCE(j.failures, 0), COALESCE(j.last_error, ''), j.until, COALESCE(j.letter, 0), j.failed_at
  FROM unnest(@offsets::bigint[]) WITH ORDINALITY u(o, i), job_state(@partition, @group, u.o) j
 ORDER BY u.i

-- name: job_outcome
-- How a finished job has ended. @deleted says that its message is gone. Indexes: the primary keys.
SELECT COALESCE((SELECT o.outcome FROM job_outcomes o WHERE o.partition_id = @partition AND o.record_offset = @offset AND o.group_name = @group),
                (SELECT CASE WHEN t.skipped[array_position(t.groups, @group)] @> @offset::bigint THEN 'skipped'
                             WHEN (t.unfinished[array_position(t.groups, @group)] @> @offset::bigint) IS NOT FALSE THEN 'expired'
                             ELSE k.passed END
                   FROM log_trims t WHERE t.partition_id = @partition AND t.next_offset > @offset AND t.removed @> @offset::bigint ORDER BY t.trimmed_at LIMIT 1),
                (SELECT CASE WHEN r.first_offset > @offset THEN NULL
                             WHEN r.skipped[array_position(r.groups, @group)] @> @offset::bigint THEN 'skipped'
                             WHEN (r.unfinished[array_position(r.groups, @group)] @> @offset::bigint) IS NOT FALSE THEN r.outcome END
                   FROM log_removals r WHERE r.partition_id = @partition AND r.next_offset > @offset ORDER BY r.next_offset LIMIT 1),
                CASE WHEN skipped_offsets(@partition, @group) @> @offset::bigint THEN 'skipped' END,
                CASE WHEN @deleted::boolean AND NOT k.receipt
                          AND (job_unfinished(@partition, @group, @offset)
                               OR k.passed = 'completed' AND (o.finished @> @offset::bigint) IS NOT TRUE
                                  AND @offset < GREATEST(o.checked_to, (SELECT c.clean_to FROM log_compactions c WHERE c.partition_id = @partition)))
                     THEN 'compacted' ELSE k.passed END)
  FROM (SELECT EXISTS (SELECT FROM job_receipt(@partition, @group, @offset)) AS receipt) e
  LEFT JOIN LATERAL (SELECT x.* FROM outcome_ranges x WHERE x.partition_id = @partition AND x.group_name = @group LIMIT 1) o ON true
 CROSS JOIN LATERAL (
       SELECT e.receipt,
              CASE WHEN NOT e.receipt
                        AND COALESCE(o.committed @> @offset::bigint, (SELECT c.kafka FROM cursors c WHERE c.partition_id = @partition AND c.group_name = @group))
                   THEN 'committed' ELSE 'completed' END AS passed) k

-- name: jobs_started
-- Up to @limit rows of matching_jobs for @group in @queue and @state, from @offset of @partition
-- on. The last column counts up to @count_max such rows. Indexes: those of that function.
SELECT s.id, p.name, s.record_offset, s.state, s.deliveries, s.failures, COALESCE(s.last_error, ''), s.until, s.failed_at, s.total
  FROM (SELECT c.*, count(*) OVER () AS total
          FROM (SELECT j.partition_id AS id, j.*
                  FROM matching_jobs(p_queue => @queue, p_group => @group, p_state => @state, p_only => @only, p_error => @error, p_failed_from => @failed_from,
                                     p_failed_before => @failed_before, p_partition => @partition, p_offset => @offset, p_count_max => @count_max) j
                 LIMIT @count_max::integer) c
         ORDER BY c.id, c.record_offset LIMIT @limit) s
 CROSS JOIN LATERAL (SELECT x.name FROM log_partitions x WHERE x.id = s.id LIMIT 1) p
 ORDER BY s.id, s.record_offset

-- name: jobs_unindexed
-- Up to @limit jobs that @group has begun in @queue and whose ids have left the index, from @offset of @partition on. It reads only the partition
-- @only, unless that is null. It reads no job whose id is in the index. Indexes: those of started_partitions, started_jobs and ids_indexed_from.
SELECT p.id, p.name, j.record_offset, j.state, j.deliveries, j.failures, COALESCE(j.last_error, ''), j.until, j.failed_at
  FROM (SELECT started_partitions(@queue, @group, @partition) WHERE @only::bigint IS NULL UNION ALL SELECT @only WHERE @only >= @partition) u(id)
 CROSS JOIN LATERAL (SELECT x.id, x.name, f.first FROM log_partitions x, ids_indexed_from(x.id, x.txns_start) f
                      WHERE x.id = u.id AND (SELECT g.lowest FROM group_position(x.id, @group, NULL) g) < f.first LIMIT 1) p
 CROSS JOIN LATERAL started_jobs(p.id, @group, 'begun', CASE WHEN p.id = @partition THEN @offset::bigint ELSE 0 END, @limit, p.first - 1) j
 LIMIT @limit::integer

-- name: jobs_waiting
-- The offsets of records that a group has passed and not begun. They start at the first such record from @from on, and
-- end after @span offsets or before @before. Index: share_retries_pkey.
SELECT r.record_offset
  FROM (SELECT x.record_offset FROM share_retries x
         WHERE x.partition_id = @partition AND x.group_name = @group AND x.record_offset >= @from AND NOT x.started
         ORDER BY x.record_offset LIMIT 1) f
 CROSS JOIN LATERAL (SELECT x.record_offset FROM share_retries x
                      WHERE x.partition_id = @partition AND x.group_name = @group AND NOT x.started
                        AND x.record_offset >= f.record_offset AND x.record_offset < LEAST(f.record_offset + @span::bigint, @before::bigint)
                      ORDER BY x.record_offset) r
 ORDER BY r.record_offset

-- name: jobs_waiting_page
-- Up to @rows rows of waiting_jobs, with what job_state adds. total counts up to @limit jobs. incomplete says that the scan
-- has stopped early; its last row then has the partition 0. Indexes: those of the two functions.
SELECT w.number, COALESCE(w.partition_id, 0) AS partition, w.record_offset AS offset, w.total, w.incomplete,
       COALESCE((SELECT p.name FROM log_partitions p WHERE p.id = w.partition_id), '') AS name,
       COALESCE(j.deliveries, 0) AS deliveries, COALESCE(j.failures, 0) AS failures, COALESCE(j.last_error, '') AS last_error, j.until
  FROM (SELECT x.*, count(x.partition_id) OVER () AS total, bool_or(x.partition_id IS NULL) OVER () AS incomplete
          FROM waiting_jobs(p_queue => @queue, p_group => @group, p_number => @number, p_from => @from, p_limit => @limit, p_only => @only) x
         ORDER BY x.number, x.record_offset LIMIT @rows::integer) w
  LEFT JOIN LATERAL (SELECT * FROM job_state(w.partition_id, @group, w.record_offset) WHERE w.partition_id IS NOT NULL OFFSET 0) j ON true
 ORDER BY w.number, w.record_offset

-- name: job_positions
-- group_position of @group in each of @partitions of @queue: the first offset that it has
-- not reached, and its lowest unfinished one. Indexes: the primary keys.
SELECT g.next_offset, g.lowest FROM unnest(@partitions::bigint[]) WITH ORDINALITY u(id, i)
  LEFT JOIN (SELECT x.created_at FROM subscriptions x WHERE x.queue_id = @queue AND x.group_name = @group LIMIT 1) b ON true
 CROSS JOIN LATERAL group_position(u.id, @group, b.created_at) g
 ORDER BY u.i

-- name: job_retry
-- The call of job_retry.
SELECT job_retry(@call, @partition, @group, @offset)

-- name: job_cancel
-- The call of job_cancel.
SELECT job_cancel(@call, @partition, @group, @offset, @id, @acked_max)

-- name: jobs_canceled
-- The messages that were canceled under @lease, and await its ack. Index: canceled_deliveries_pkey.
SELECT d.partition_id, d.record_offset, d.message_id FROM canceled_deliveries d WHERE d.holder = @lease
 ORDER BY d.partition_id, d.group_name, d.record_offset

-- name: jobs_failing
-- By queue and group, the number of unfinished messages that have failed, and their highest failure count. In a share group,
-- each delivery that has ended is a failure. So is each lease in a row that has expired. Only a message below the log start can have a
-- row here and be finished; in share_retries it counts only as a replay.
--
-- An ordered group's expired leases show only in its cursors, and count for the partition's next message. Beyond a queue's first 1,000
-- partitions, only the cursors of the latest leases are read, so that idle partitions cost nothing. Each of the two ways reads about 20,000 cursors
-- at most, so with many groups it is fewer than 1,000.
-- Indexes: leases_until, log_partitions_queue_id_number_key; share_retries_started and the primary keys, most of which are read whole.
SELECT p.queue_id, f.group_name, sum(f.jobs)::bigint, max(f.failures)
  FROM ((SELECT r.partition_id, r.group_name, count(*) AS jobs, max(r.failures) AS failures FROM retries r
          WHERE r.partition_id > 0 AND r.failures > 0
            AND r.record_offset >= (SELECT c.next_offset FROM cursors c WHERE c.partition_id = r.partition_id AND c.group_name = r.group_name)
            AND (r.record_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = r.partition_id)
                 OR job_unfinished(r.partition_id, r.group_name, r.record_offset))
          GROUP BY r.partition_id, r.group_name)
         UNION ALL
        (SELECT c.partition_id, c.group_name, (r.failures IS NULL)::integer,
                COALESCE(r.failures, 0) + cardinality(c.expired_to) + ((c.lease_until <= now() AND c.lease_end >= 0) IS TRUE)::integer
           FROM (SELECT p.id, b.group_name FROM subscriptions b
                  CROSS JOIN LATERAL (SELECT x.id FROM log_partitions x WHERE x.queue_id = b.queue_id ORDER BY x.number
                                       LIMIT (SELECT LEAST(1 + 20000 / GREATEST(count(*), 1), 1000) FROM subscriptions y
                                               WHERE y.queue_id > 0 AND y.kind = 'ordered' AND y.protocol = 'http')) p
                  WHERE b.queue_id > 0 AND b.kind = 'ordered' AND b.protocol = 'http'
                  UNION
                (SELECT unnest(l.partitions), l.group_name FROM (SELECT x.* FROM leases x WHERE x.until > '-infinity' ORDER BY x.until DESC LIMIT 10000) l
                  LIMIT 20000)) k
          CROSS JOIN LATERAL (SELECT x.* FROM cursors x
                               WHERE x.partition_id = k.id AND x.group_name = k.group_name AND cursor_expired(x, x.next_offset, now()) LIMIT 1) c
           LEFT JOIN LATERAL (SELECT x.failures FROM retries x
                               WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND x.record_offset = c.next_offset AND x.failures > 0 LIMIT 1) r ON true
          WHERE job_unfinished(c.partition_id, c.group_name, c.next_offset))
         UNION ALL
        (SELECT r.partition_id, r.group_name, count(*), max(n.failures) FROM cursor_replays r
          CROSS JOIN LATERAL (SELECT r.failures + r.expired_leases + (r.lease_id IS NOT NULL AND NOT r.late AND (
                                  SELECT c.lease_until <= now() FROM cursors c WHERE c.partition_id = r.partition_id AND c.group_name = r.group_name) IS TRUE)::integer AS failures) n
          WHERE r.partition_id > 0 AND n.failures > 0
          GROUP BY r.partition_id, r.group_name)
         UNION ALL
        (SELECT r.partition_id, r.group_name, count(*), max(COALESCE(r.failures, r.deliveries)) FROM share_retries r
          WHERE r.partition_id > 0 AND r.started AND COALESCE(r.failures, r.deliveries) > 0
            AND (r.dead_segment IS NOT NULL OR r.record_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = r.partition_id))
          GROUP BY r.partition_id, r.group_name, r.held ORDER BY r.partition_id, r.group_name, r.held)  -- the order of the smaller index
         UNION ALL
        (SELECT r.partition_id, r.group_name, sum(r.last_offset - r.first_offset + 1), max(n.failures) FROM share_ranges r
          CROSS JOIN LATERAL (SELECT COALESCE(r.failures + range_expiries(r, now()), r.deliveries - (r.state = 'acquired' AND r.due_at > now())::integer) AS failures) n
          WHERE r.partition_id > 0 AND r.state <> 'rejected' AND n.failures > 0
            AND (r.last_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = r.partition_id)
                 OR job_unfinished(r.partition_id, r.group_name, r.last_offset))
          GROUP BY r.partition_id, r.group_name)) f
 CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = f.partition_id LIMIT 1) p
 GROUP BY p.queue_id, f.group_name

-- name: jobs_held
-- The call of held_or_expired.
SELECT queue_id AS queue, group_name AS group, held, expired FROM held_or_expired()

-- name: jobs_diagnosis
-- The same with the names of the queues, and the highest numbers first.
SELECT q.name, replace(n.group_name, chr(1), ''), n.held, n.expired FROM held_or_expired() n JOIN queues q ON q.id = n.queue_id AND q.deleted_at IS NULL
 ORDER BY n.held + n.expired DESC, q.name, n.group_name

-- name: jobs_select
-- The call of jobs_select.
SELECT jobs_select(p_selection => @selection, p_queue => @queue, p_group => @group, p_cancel => @cancel, p_state => @state, p_states => @states, p_only => @only,
                   p_error => @error, p_failed_from => @failed_from, p_failed_before => @failed_before, p_page_size => @page_size, p_limit => @limit)

-- name: jobs_change
-- The call of jobs_change.
SELECT jobs_change(p_selection => @selection, p_queue => @queue, p_group => @group, p_cancel => @cancel, p_state => @state, p_page => @page, p_ids => @ids,
                   p_acked_max => @acked_max)

-- name: jobs_page_running
-- The jobs in a page of a cancellation that are running, by partition and offset. Locks: none. Indexes: calls_pkey and those of started_jobs.
SELECT k.partition_id AS partition, array_agg(j.record_offset ORDER BY j.record_offset) AS offsets FROM calls c
 CROSS JOIN LATERAL jsonb_to_recordset(c.answer) k(partition_id bigint, offsets bigint[])
 CROSS JOIN LATERAL started_jobs(k.partition_id, @group, 'running', k.offsets[1], NULL, k.offsets[cardinality(k.offsets)]) j
 WHERE c.id = selection_key(@selection, @queue, @group, true, @state, @page, p_result => false) AND j.record_offset = ANY (k.offsets)
 GROUP BY k.partition_id

-- name: jobs_unsure
-- Up to @limit jobs after the given one that are held, or that delay their key for long, and whose messages may be gone:
-- deleted, compacted away, or in a share group aborted. None is behind an open transaction.
-- Indexes: subscriptions_key_order, share_partitions_queue, share_retries_due and those of held_jobs.
SELECT j.partition_id AS partition, j.group_name AS group, j.record_offset AS offset
  FROM (SELECT * FROM held_jobs()
         UNION ALL
        SELECT b.queue_id, p.partition_id, b.group_name, r.record_offset, true FROM subscriptions b
         CROSS JOIN LATERAL (SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = b.queue_id AND x.group_name = b.group_name OFFSET 0) p
         CROSS JOIN LATERAL (SELECT x.record_offset FROM share_retries x
                              WHERE x.partition_id = p.partition_id AND x.group_name = b.group_name
                                AND x.due_at > now() + interval '10 seconds' AND x.due_at > '-infinity' ORDER BY x.due_at OFFSET 0) r
         WHERE b.key_order AND b.queue_id > 0 AND (SELECT q.cleanup_compact AND q.deleted_at IS NULL FROM queues q WHERE q.id = b.queue_id)) j
 WHERE (j.partition_id, j.group_name, j.record_offset) > (@partition::bigint, @group::text COLLATE "C", @offset::bigint)
   AND (SELECT j.record_offset < COALESCE(t.open_from, t.end_offset + 1)
               AND (NOT j.stored OR t.last_abort >= j.record_offset OR (SELECT true FROM log_compactions c WHERE c.partition_id = j.partition_id))
          FROM log_txns t WHERE t.partition_id = j.partition_id ORDER BY t.end_offset DESC LIMIT 1)
 ORDER BY j.partition_id, j.group_name COLLATE "C", j.record_offset LIMIT @limit::integer

-- name: job_blocker
-- The call of job_blocker. There is no row for null.
SELECT b FROM job_blocker(p_partition => @partition, p_group => @group, p_offset => @offset, p_key => @key) b WHERE b IS NOT NULL

-- name: replay_copies
-- The offsets of the id hashes @hashes, each in its element of @partitions, from the lowest unfinished offset of @group on. No pair may
-- occur twice. For each partition, a row with a hash of zeros has the offset below which the search is complete. Indexes: those of probe.
SELECT p.id AS partition, c.hash, c.offset
  FROM (SELECT u.id, array_agg(u.hash) AS hashes FROM unnest(@partitions::bigint[], @hashes::uuid[]) u(id, hash) GROUP BY u.id) w
 CROSS JOIN LATERAL (SELECT x.* FROM log_partitions x WHERE x.id = w.id LIMIT 1) p
  LEFT JOIN LATERAL (SELECT x.created_at FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = @group::text LIMIT 1) b ON true
 CROSS JOIN LATERAL group_position(p.id, @group, b.created_at) g
 CROSS JOIN LATERAL (SELECT x.end_offset + 1 AS next FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) t
 CROSS JOIN LATERAL (
       SELECT w.hashes[h.i] AS hash, h.off AS offset
         FROM probe(p.id, GREATEST(p.txns_start, g.lowest) - 1, t.next, '-infinity', '-infinity', w.hashes, 1, NULL, NULL, NULL, NULL) h
        WHERE g.lowest < t.next AND h.off >= g.lowest AND h.off < t.next
        UNION ALL SELECT '00000000-0000-0000-0000-000000000000', t.next) c

-- name: dead_letters_replay
-- The call of dead_letters_replay.
SELECT dead_letters_replay(p_call => @call, p_letters => @letters, p_keys => @keys, p_hashes => @hashes, p_searched => @searched, p_copies => @copies)

-- name: group_pause
-- The call of group_pause.
SELECT group_pause(@call, @queue, @group, @paused)

-- name: groups_paused
-- The groups that are paused in @queues. Index: subscriptions_paused.
SELECT b.queue_id, b.group_name FROM subscriptions b WHERE b.paused_at IS NOT NULL AND b.queue_id = ANY (@queues::bigint[]) ORDER BY b.queue_id, b.group_name

-- name: groups_over_http
-- The queues and groups that HTTP workers have popped for. Locks: none. Index: subscriptions_pkey, which is read whole.
SELECT b.queue_id AS queue, b.group_name AS group FROM subscriptions b WHERE b.protocol = 'http' AND b.kind <> 'share' AND b.queue_id > 0

-- name: worker_warnings
-- The call of worker_warnings.
SELECT queue, reason, groups FROM worker_warnings(p_queue => @queue)

-- name: worker_warnings_all
-- The same for all queues, for a diagnosis.
SELECT queue, reason, groups FROM worker_warnings(p_queue => 0)
