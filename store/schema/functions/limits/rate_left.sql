-- rate_left returns what a rate allows a group at p_now: in a partition, or in the whole queue if p_partition is 0. It returns no row
-- if the queue lacks that rate. README.md explains the leaky bucket and its constants.
--   jobs        how many may start
--   allowed_at  when the next may start, if jobs is 0
--   level       the level of the bucket, in jobs
--   spacing     the seconds in which the level falls by one job
--   stored      the row of start_rates, if there is one
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION rate_left(p_queue queues, p_group text, p_partition bigint, p_now timestamptz)
RETURNS TABLE (jobs integer, allowed_at timestamptz, level double precision, spacing double precision, stored tid)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT GREATEST(floor(r.capacity - GREATEST(l.counted, l.unknown)), 0)::integer,
           GREATEST(p_now + make_interval(secs => (l.counted + 1 - r.capacity) * r.spacing),
                    CASE WHEN l.unknown IS NOT NULL THEN LEAST(p_now + make_interval(secs => (l.unknown + 1 - r.capacity) * r.spacing), l.unknown_until) END),
           GREATEST(l.counted, l.unknown), r.spacing, l.stored
      FROM (SELECT 1.08::double precision * o.seconds / o.starts AS spacing, 1 + o.starts / 36::double precision AS capacity
              FROM (SELECT CASE p_partition WHEN 0 THEN p_queue.max_rate ELSE p_queue.partition_rate END AS starts,
                           CASE p_partition WHEN 0 THEN p_queue.max_rate_seconds ELSE p_queue.partition_rate_seconds END AS seconds) o
             WHERE o.starts > 0 OFFSET 0) r
     CROSS JOIN LATERAL (
           -- A lower rate has a lower capacity. abs keeps a clock that was set back from stopping the group for as long.
           SELECT GREATEST(CASE WHEN s.ctid IS NOT NULL THEN LEAST(s.level, r.capacity) - abs(date_part('epoch', p_now - s.started_at)) / r.spacing END, 0) AS counted,
                  -- A failover may have lost the latest starts, so the bucket counts as full at that time.
                  CASE WHEN p_now BETWEEN f.at AND f.at + interval '1 minute' AND f.at > p_queue.created_at
                       THEN r.capacity - date_part('epoch', p_now - f.at) / r.spacing END AS unknown,
                  f.at + interval '1 minute' AS unknown_until, s.ctid AS stored
             FROM (SELECT (SELECT x.found_at FROM last_failover x WHERE x.one) AS at OFFSET 0) f
             LEFT JOIN LATERAL (SELECT x.ctid, x.level, x.started_at FROM start_rates x
                                 WHERE x.queue_id = p_queue.id AND x.group_name = p_group AND x.partition_id = p_partition
                                 ORDER BY x.started_at DESC LIMIT 1) s ON true
           OFFSET 0) l
$$;
