-- waiting_jobs returns up to p_limit offsets that job_state calls waiting for a group, by partition number and offset. It starts at
-- offset p_from of the partition with the number p_number, and leaves out the offsets behind an open Kafka transaction. It reads only the partition
-- p_only, unless that is 0.
--
-- One call reads a limited number of partitions and of rows of share_retries. If it reaches such a limit, a last row without
-- a partition_id has the number and the offset at which to continue.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot.
-- Indexes: log_partitions_queue_id_number_key, those of started_jobs and the primary keys.
CREATE FUNCTION waiting_jobs(p_queue bigint, p_group text, p_number bigint, p_from bigint, p_limit integer, p_only bigint)
RETURNS TABLE (number integer, partition_id bigint, record_offset bigint)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_partitions CONSTANT integer := 10000;
    c_all        CONSTANT integer := 2147483647;
    v_since      CONSTANT timestamptz := (SELECT b.created_at FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group);
    v_only       CONSTANT integer := (SELECT x.number FROM log_partitions x WHERE x.id = p_only);
    v_retries    integer := 100000;  -- the rows that this call may still read
    v_busy       integer := 1000;  -- the same for partitions with waiting jobs, which cost much more than others
    v_read       integer;
    v_last       bigint;
    v_offsets    bigint[];
    p            record;
BEGIN
    FOR p IN
        SELECT x.id, x.number, x.start_offset, x.unread, g.acked, t.stable, g.next_offset,
               GREATEST(g.lowest, x.first) AS passed_from, GREATEST(g.next_offset, x.start_offset, x.first) AS backlog_from
          FROM (SELECT y.id, y.number, y.start_offset, CASE WHEN y.number = p_number THEN p_from ELSE 0 END AS first,
                       row_number() OVER (ORDER BY y.number) > c_partitions AS unread
                  FROM log_partitions y WHERE y.queue_id = p_queue AND y.number BETWEEN GREATEST(p_number, v_only) AND COALESCE(v_only, CASE p_only WHEN 0 THEN c_all END)
                 ORDER BY y.number LIMIT c_partitions + 1) x
         CROSS JOIN LATERAL group_position(x.id, p_group, v_since) g
          LEFT JOIN LATERAL (SELECT COALESCE(y.open_from, y.end_offset + 1) AS stable FROM log_txns y
                              WHERE y.partition_id = x.id ORDER BY y.end_offset DESC LIMIT 1) t ON true
         ORDER BY x.number
    LOOP
        IF p.unread OR v_busy = 0 THEN
            RETURN QUERY SELECT p.number, NULL::bigint, 0::bigint;
            RETURN;
        END IF;
        v_offsets := '{}';

        -- With record locks, the group has passed the jobs that wait for their key, and those that were returned without counting.
        IF p.passed_from < p.next_offset THEN
            SELECT count(*), max(r.record_offset),
                   array_agg(r.record_offset) FILTER (WHERE NOT r.started AND NOT r.held AND (r.record_offset >= p.start_offset OR r.dead_segment IS NOT NULL))
              INTO v_read, v_last, v_offsets
              FROM (SELECT x.* FROM share_retries x WHERE x.partition_id = p.id AND x.group_name = p_group AND x.record_offset >= p.passed_from
                     ORDER BY x.record_offset LIMIT v_retries) r;
            v_retries := v_retries - v_read;
            v_offsets := v_offsets || ARRAY(SELECT j.record_offset FROM started_jobs(p.id, p_group, 'waiting', p.passed_from, p_limit) j
                                             WHERE v_retries > 0 OR j.record_offset < v_last);
        END IF;

        -- In an ordered group, the backlog also has the jobs that are running, retrying or held.
        IF v_retries > 0 AND p.backlog_from < p.stable THEN
            v_offsets := v_offsets || ARRAY(
                WITH others AS (SELECT unnest(p.acked) AS o UNION ALL SELECT j.record_offset FROM started_jobs(p.id, p_group, 'begun', p.backlog_from, c_all) j)
                SELECT generate_series(p.backlog_from, LEAST(p.stable - 1, p.backlog_from + p_limit + (SELECT count(*) FROM others)))
                EXCEPT SELECT o FROM others);
        END IF;

        IF cardinality(v_offsets) > 0 THEN
            RETURN QUERY SELECT p.number, p.id, o FROM unnest(v_offsets) o ORDER BY o LIMIT p_limit;
            p_limit := p_limit - cardinality(v_offsets);
            v_busy := v_busy - 1;
        END IF;
        EXIT WHEN p_limit <= 0;
        IF v_retries = 0 THEN
            RETURN QUERY SELECT p.number, NULL::bigint, v_last + 1;
            RETURN;
        END IF;
    END LOOP;
END
$$;
