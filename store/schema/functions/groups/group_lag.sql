-- group_lag returns the lag of groups by partition, as it is shown to users. offset_lag, which it calls, documents the
-- parameters and columns. p_every here also adds the groups of kafka_groups, which may have no cursor.
--
-- A lag of only transaction markers and gaps is reported as 0, and the age of a lag starts at its first record. Many clients
-- commit the offset after their last record, and so never pass a marker. An ordered group's held job ages like one that is due.
--
-- The view consumer_lag calls this function with positional arguments, through consumer_lag_rows (migration 0063). So its name,
-- its parameters and these columns must stay: group_name, partition_name, number, next_offset, log_end, pending and oldest_at.
-- It does so for each queue, in the application's session. The function therefore has the planner settings of a broker's
-- session: a new plan for each call takes five times as long as the call.
--
-- Locks: none. Indexes: those of offset_lag and kafka_groups.
CREATE FUNCTION group_lag(
    p_queues bigint[],
    p_from   integer[],
    p_to     integer[],
    p_every  boolean,
    p_span   integer[],
    p_groups text[]
) RETURNS TABLE (
    span           integer,
    group_name     text,
    partition_id   bigint,
    number         integer,
    partition_name text,
    log_start      bigint,
    log_end        bigint,
    next_offset    bigint,
    known          boolean,
    acked          bigint[],
    committed_at   timestamptz,
    lease_end      bigint,
    lease_until    timestamptz,
    pending        bigint,
    oldest_at      timestamptz,
    age_ms         bigint,
    kind           text,
    leases         bigint,
    acquired_to    bigint,
    unfinished     bigint[],
    ready_at       timestamptz
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $$
#variable_conflict use_column
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    IF p_every THEN
        SELECT p_span || array_agg(s.i::integer), p_groups || array_agg(k.group_name) INTO p_span, p_groups
          FROM unnest(p_queues) WITH ORDINALITY s(id, i) CROSS JOIN LATERAL kafka_groups(s.id) k;
    END IF;
    RETURN QUERY
    SELECT l.span, l.group_name, l.partition_id, l.number, l.partition_name, l.log_start, l.log_end, l.next_offset, l.known, l.acked,
           l.committed_at, l.lease_end, l.lease_until,
           CASE WHEN s.no_record THEN 0 ELSE l.pending END,
           CASE WHEN s.no_record THEN NULL ELSE GREATEST(NULLIF(l.oldest_at, 'infinity'), s.record_at) END,
           CASE WHEN s.no_record THEN NULL
                WHEN r.ready_at <> l.ready_at THEN GREATEST((EXTRACT(EPOCH FROM v_now - r.ready_at) * 1000)::bigint, 0)
                ELSE l.age_ms END,
           l.kind, l.leases, l.acquired_to, l.unfinished,
           CASE WHEN s.no_record THEN NULL ELSE r.ready_at END
      FROM offset_lag(p_queues, p_from, p_to, p_every, p_span, p_groups) l
     CROSS JOIN LATERAL (SELECT l.next_offset + l.pending + cardinality(l.acked) AS lag_end) e
      -- The first segment with a record of the lag, or else the one in which the lag ends. This statement's
      -- snapshot is older than that of offset_lag, so it may find neither.
      LEFT JOIN LATERAL (
           SELECT NOT x.has_record OR x.base_offset >= e.lag_end AS no_record,
                  CASE WHEN x.base_offset > l.next_offset
                       THEN COALESCE(merged_time_at(x.merged_offsets, x.merged_times, x.base_offset), x.created_at) END AS record_at
             FROM (SELECT y.*, CASE WHEN octet_length(y.header) < 32 THEN true  -- a damaged row must not fail the report
                                    WHEN get_byte(y.header, octet_length(y.header) - 13) & 1 = 0 THEN true  -- ends with records; saves the call
                                    ELSE last_record_offset(y.header, y.base_offset, y.end_offset) >= l.next_offset END AS has_record
                     FROM log_segments y WHERE y.partition_id = l.partition_id AND y.end_offset >= l.next_offset) x
            WHERE l.pending > 0 AND l.acquired_to <= l.next_offset AND l.unfinished IS NULL AND e.lag_end <= l.log_end
              AND (x.has_record OR x.end_offset >= e.lag_end - 1)
            ORDER BY x.end_offset LIMIT 1) s ON true
     CROSS JOIN LATERAL (SELECT GREATEST(CASE l.ready_at WHEN 'infinity' THEN LEAST(l.oldest_at, v_now) ELSE l.ready_at END, s.record_at) AS ready_at) r;
END
$$;
