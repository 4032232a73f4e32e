-- started_jobs describes the messages of a partition that a group has begun and not settled. It returns
-- up to p_limit in ascending order, from offset p_from to p_last, and only those in p_state unless that is null:
--   running   under a live lease, which ends at until
--   retrying  delivered, delayed by a consumer or replayed, and due at until; null if that has passed.
--             In an ordered group, it must have failed, be a replay or be the partition's next message
--   held      it has had its last failure, in a queue that holds such jobs
--   waiting   returned without counting. Without p_state, also one that the group has passed because of its key
--   dead      rejected, and about to become a dead letter
--   finished  the same with dead letters disabled
-- The p_state 'begun' selects all states, but leaves out the backlog of the records that wait for their key.
-- failed_at is the time of the latest failure or expired lease, where that is known.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: share_retries_started and the primary keys.
CREATE FUNCTION started_jobs(p_partition bigint, p_group text, p_state text, p_from bigint, p_limit integer, p_last bigint DEFAULT 9223372036854775807)
RETURNS TABLE (record_offset bigint, state text, deliveries bigint, failures integer, last_error text, until timestamptz, failed_at timestamptz)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_now    CONSTANT timestamptz := clock_timestamp();
    v_start  CONSTANT bigint := (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition);
    v_only   CONSTANT text := NULLIF(p_state, 'begun');
    v_first  bigint;
    v_leased bigint;  -- the last offset of the live lease
    v_held   bigint[];
    c        cursors;
    s        share_progress;  -- its bounds skip the dead rows of finished records
BEGIN
    SELECT x.* INTO c FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group;
    IF FOUND THEN
        v_first := GREATEST(c.next_offset, v_start);
        IF v_first = ANY (c.acked) THEN  -- the log starts at a message that was settled out of order
            v_first := (SELECT min(u.o) FROM (SELECT a + 1 FROM unnest(c.acked) a WHERE a >= v_first EXCEPT SELECT unnest(c.acked)) u(o));
        END IF;
        v_leased := CASE WHEN c.lease_until > v_now THEN c.lease_end ELSE -1 END;
        v_held := CASE WHEN c.not_before = 'infinity' THEN cursor_held(p_partition, p_group) END;
        RETURN QUERY
        (SELECT r.record_offset, j.state, r.deliveries::bigint, r.failures, job_error(r.last_error, r.expired_leases > 0 OR j.expired),
                CASE WHEN j.state = 'running' THEN c.lease_until WHEN r.due_at > v_now THEN NULLIF(r.due_at, 'infinity') END,
                CASE WHEN j.expired THEN c.lease_until ELSE r.failed_at END
           FROM cursor_replays r
          CROSS JOIN LATERAL (SELECT CASE WHEN r.lease_id = c.lease_id AND c.lease_until > v_now THEN 'running'
                                          WHEN r.due_at = 'infinity' THEN 'held' ELSE 'retrying' END AS state,
                                     r.lease_id = c.lease_id AND c.lease_until <= v_now AND NOT r.late AS expired) j
          WHERE c.replay_from IS NOT NULL AND r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset >= GREATEST(c.replay_from, p_from)
            AND r.record_offset <= p_last AND j.state = COALESCE(v_only, j.state)
          ORDER BY r.record_offset LIMIT p_limit)
         UNION ALL
        SELECT j.o, j.state, delivery_count(c, j.o), COALESCE(r.failures, 0), job_error(r.last_error, cursor_expired(c, j.o, v_now)),
               CASE WHEN j.state = 'running' THEN c.lease_until WHEN c.not_before > v_now THEN NULLIF(c.not_before, 'infinity') END,
               CASE WHEN c.lease_until <= v_now AND j.o <= c.lease_end THEN c.lease_until ELSE r.failed_at END
          FROM (SELECT u.o, u.state
                  FROM (SELECT generate_series(GREATEST(c.next_offset, p_from), LEAST(v_leased, LEAST(GREATEST(c.next_offset, p_from), v_leased) + p_limit + cardinality(c.acked))) AS o, 'running' AS state
                         UNION
                       (SELECT x.record_offset, CASE WHEN x.record_offset IN (SELECT unnest(v_held)) THEN 'held' ELSE 'retrying' END FROM retries x
                         WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset BETWEEN GREATEST(v_first, v_leased + 1, p_from) AND p_last
                         ORDER BY x.record_offset LIMIT CASE WHEN v_only IS NULL THEN p_limit::bigint + cardinality(c.acked) END)
                         UNION
                        SELECT v_first, 'retrying'
                         WHERE v_first >= GREATEST(v_leased + 1, p_from) AND v_first IS DISTINCT FROM v_held[1]
                           AND (c.not_before > v_now OR delivery_count(c, v_first) > 0)) u
                 WHERE u.state = COALESCE(v_only, u.state) AND u.o <= p_last AND u.o NOT IN (SELECT unnest(c.acked))
                 ORDER BY u.o LIMIT p_limit) j
          LEFT JOIN LATERAL (SELECT x.failures, x.last_error, x.failed_at FROM retries x
                              WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset = j.o LIMIT 1) r ON true
         ORDER BY 1 LIMIT p_limit;
        RETURN;
    END IF;
    SELECT x.* INTO s FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1;
    RETURN QUERY
    (SELECT o.o, j.state, r.deliveries::bigint, COALESCE(r.failures, 0),
            CASE WHEN j.state = 'dead' THEN letter_reason(r.reason, r.deliveries, NULL, r.error) ELSE r.error END,
            CASE WHEN r.due_at > v_now THEN r.due_at END, CASE WHEN r.state = 'acquired' AND r.due_at <= v_now THEN r.due_at ELSE r.failed_at END
       FROM (SELECT x.*, job_error(x.last_error, range_expiries(x, v_now) > 0) AS error FROM share_ranges x
              WHERE x.partition_id = p_partition AND x.group_name = p_group
                AND x.last_offset >= GREATEST(p_from, s.start_offset) ORDER BY x.last_offset) r
      CROSS JOIN LATERAL (SELECT CASE
                WHEN r.state = 'acquired' AND r.due_at > v_now THEN 'running'
                WHEN r.state = 'rejected' AND r.reason IS NOT NULL THEN CASE WHEN r.dead_letter THEN 'dead' ELSE 'finished' END
                WHEN r.state = 'rejected' OR r.state = 'acquired' AND r.last_attempt
                    THEN CASE exhausted_verdict(p_partition, r.dead_letter) WHEN 'hold' THEN 'held' WHEN 'dead_letter' THEN 'dead' ELSE 'finished' END
                WHEN r.deliveries > 0 OR r.ready_at IS NOT NULL THEN 'retrying'
                ELSE 'waiting' END AS state) j
      CROSS JOIN LATERAL (SELECT GREATEST(r.first_offset, p_from, CASE WHEN j.state IN ('retrying', 'waiting', 'held') AND r.dead_segment IS NULL THEN v_start END)) f(first)
      CROSS JOIN LATERAL generate_series(f.first, LEAST(r.last_offset, f.first + p_limit, p_last)) o(o)  -- the sort would read all of a long range
      WHERE j.state = COALESCE(v_only, j.state)
      ORDER BY r.last_offset, o.o LIMIT p_limit)
     UNION ALL
    SELECT r.record_offset, CASE WHEN r.held THEN 'held' WHEN r.started THEN 'retrying' ELSE 'waiting' END,
           r.deliveries, COALESCE(r.failures, 0), r.last_error, CASE WHEN r.due_at > v_now THEN r.due_at END, r.failed_at
      FROM ((SELECT x.* FROM share_retries x
              WHERE v_only IS NULL AND x.partition_id = p_partition AND x.group_name = p_group
                -- A replay below the log start counts as begun, because no read of the log would find it.
                AND x.record_offset < CASE WHEN p_state IS NULL THEN 9223372036854775807 ELSE v_start END
                AND x.record_offset BETWEEN GREATEST(p_from, s.retry_from) AND p_last AND (x.record_offset >= v_start OR x.dead_segment IS NOT NULL)
              ORDER BY x.record_offset LIMIT p_limit)
             UNION ALL
            SELECT y.* FROM (VALUES ('retrying', false), ('held', true)) h(state, held)
             CROSS JOIN LATERAL (
                    SELECT x.* FROM share_retries x
                     WHERE x.started AND x.partition_id = p_partition AND x.group_name = p_group
                       AND x.held BETWEEN h.held AND h.held  -- a range and an order, so that the plan uses its index
                       AND x.record_offset BETWEEN GREATEST(p_from, s.retry_from) AND p_last
                       AND (x.record_offset >= v_start OR x.dead_segment IS NOT NULL AND p_state <> 'begun')
                     ORDER BY x.held, x.record_offset LIMIT p_limit) y
             WHERE p_state IN (h.state, 'begun')) r
     WHERE s.retries > 0
     ORDER BY 1 LIMIT p_limit;
END
$$;
