-- cursor_verdicts is a step of ack_apply. It gets the verdict for each unfinished message that p_ack names, and returns
-- the changes that follow. It writes nothing. A list without an element is null.
--
-- Locks: the caller holds the cursor's. Indexes: the primary keys.
CREATE FUNCTION cursor_verdicts(
    c cursors, p_queue bigint, p_ack record, p_canceled bigint[],
    OUT finished  bigint[],
    OUT dead      bigint[],
    OUT held      bigint[],  -- without the messages that have left the log
    OUT postponed bigint[],
    OUT returned  boolean,   -- a message stays unfinished
    OUT wait_ms   bigint,    -- the longest retry delay
    OUT failures  jsonb,     -- for cursor_failures_save
    OUT letters   jsonb      -- for dead_letters_add
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    q      queues;
    v_last bigint;  -- the message that is in its last permitted delivery
BEGIN
    SELECT x.* INTO q FROM queues x WHERE x.id = p_queue;
    IF c.isolated_offset IS NOT NULL AND is_last_delivery(delivery_count(c, c.isolated_offset), q.max_deliveries) THEN
        v_last := c.isolated_offset;
    END IF;
    SELECT array_agg(a.o) FILTER (WHERE a.verdict NOT IN ('redeliver', 'hold')),
           array_agg(a.o) FILTER (WHERE a.verdict = 'dead_letter'),
           array_agg(a.o) FILTER (WHERE a.verdict = 'hold' AND a.o >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = c.partition_id)),
           array_agg(a.o) FILTER (WHERE a.outcome = 'postpone'),
           bool_or(a.verdict IN ('redeliver', 'hold')),
           NULLIF(max(retry_delay(q, a.outcome, a.failures, a.delay_ms)) FILTER (WHERE a.verdict = 'redeliver'), 0),
           jsonb_agg(jsonb_build_object('offset', a.o, 'failures', a.failures, 'error', COALESCE(NULLIF(a.reason, ''), a.last_error), 'held', a.verdict = 'hold'))
               FILTER (WHERE a.verdict = 'hold' OR a.verdict = 'redeliver' AND a.outcome = 'failed'),
           jsonb_agg(jsonb_build_object(
               'queue', q.id, 'partition', c.partition_id, 'group', c.group_name, 'offset', a.o, 'deliveries', delivery_count(c, a.o), 'failures', a.failures,
               'reason', letter_reason(CASE WHEN a.outcome <> 'exhausted' THEN a.reason END, delivery_count(c, a.o), q.max_deliveries, a.last_error)))
               FILTER (WHERE a.verdict = 'dead_letter')
      INTO finished, dead, held, postponed, returned, wait_ms, failures, letters
      FROM (SELECT w.*, n.failures, job_error(r.last_error, w.outcome = 'exhausted' AND cursor_expired(c, w.o, clock_timestamp())) AS last_error,
                   ack_verdict(q, w.outcome, n.failures, w.o IS NOT DISTINCT FROM v_last, NULL) AS verdict
              FROM winning_acks(p_ack.offsets, p_ack.outcomes, p_ack.reasons, p_ack.delays, p_canceled) w(o)
              LEFT JOIN LATERAL (SELECT x.failures, x.last_error FROM retries x
                                  WHERE w.outcome <> 'completed' AND x.partition_id = c.partition_id AND x.group_name = c.group_name
                                    AND x.record_offset = w.o LIMIT 1) r ON true
             CROSS JOIN LATERAL (SELECT COALESCE(r.failures, 0) + (w.outcome = 'failed')::integer AS failures) n
             WHERE w.o >= c.next_offset AND w.o NOT IN (SELECT unnest(c.acked))
             ORDER BY w.o) a;
END
$$;
