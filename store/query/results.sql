-- The results of jobs, and the wait for them.

-- name: result_at
-- The result of the job at @offset of @partition, if it has one. A result from SQL comes first, because its transaction has
-- had the job's effect. Locks: none. Indexes: the primary keys.
SELECT r.result FROM (SELECT x.* FROM job_results x WHERE x.partition_id = @partition AND x.group_name = @group AND x.record_offset = @offset
                       ORDER BY x.generation DESC, x.from_sql DESC LIMIT 1) r
 WHERE result_counts(r.queue_id, r.partition_id, r.group_name, r.record_offset, r.generation, r.stored_at)

-- name: results_of_id
-- The partitions of @queue that have the newest @limit results of @group for the id with @hash, and the last such offset in each. A
-- @partition that is not empty and an @offset that is not null narrow the search. Locks: none. Indexes: job_results_id and the primary keys.
SELECT r.partition_id AS partition, r.name, max(r.record_offset) AS offset
  FROM (SELECT x.partition_id, x.record_offset, p.name FROM job_results x
         CROSS JOIN LATERAL (SELECT y.name FROM log_partitions y WHERE y.id = x.partition_id LIMIT 1) p
         WHERE x.id_hash = @hash::uuid AND x.queue_id = @queue AND (x.group_name = @group) IS TRUE AND (x.record_offset <> @offset::bigint) IS NOT TRUE
           AND @partition::text IN ('', p.name) AND result_counts(x.queue_id, x.partition_id, x.group_name, x.record_offset, x.generation, x.stored_at)
         ORDER BY x.stored_at DESC LIMIT @limit::integer) r
 GROUP BY r.partition_id, r.name

-- name: results_unnamed
-- Up to @limit results from SQL that lack their job's id, from the time @from on. Locks: none. Index: job_results_unnamed.
SELECT r.partition_id AS partition, r.group_name AS group, r.record_offset AS offset, r.stored_at FROM job_results r
 WHERE r.id_hash IS NULL AND r.stored_at >= @from ORDER BY r.stored_at LIMIT @limit::integer

-- name: results_name
-- The call of results_name.
SELECT FROM results_name(p_partition => @partition, p_group => @group, p_offsets => @offsets, p_hashes => @hashes)

-- name: results_purge
-- The call of results_purge.
SELECT results_purge(p_from => @from, p_rows => @rows)

-- name: jobs_ended
-- The positions, from 0, of the given jobs that are finished or dead, or whose queue is deleted. The jobs that a group has yet
-- to reach share one lookup for each partition. Locks: none. Indexes: the primary keys.
SELECT j.i - 1
  FROM (SELECT u.partition_id, u.group_name, array_agg(u.o) AS offsets, array_agg(u.i) AS positions
          FROM unnest(@partitions::bigint[], @groups::text[], @offsets::bigint[]) WITH ORDINALITY u(partition_id, group_name, o, i)
         GROUP BY u.partition_id, u.group_name) w
  LEFT JOIN LATERAL (
       SELECT GREATEST(g.next_offset, p.start_offset) AS next, g.acked FROM log_partitions p
         LEFT JOIN LATERAL (SELECT x.created_at FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = w.group_name LIMIT 1) b ON true
        CROSS JOIN LATERAL group_position(p.id, w.group_name, b.created_at) g
        WHERE p.id = w.partition_id AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id) LIMIT 1) k ON true
 CROSS JOIN LATERAL unnest(w.offsets, w.positions) j(o, i)
 WHERE CASE WHEN k.next IS NULL THEN true
            WHEN j.o >= k.next AND j.o <> ALL (k.acked) THEN false
            ELSE NOT job_unfinished(w.partition_id, w.group_name, j.o) END
