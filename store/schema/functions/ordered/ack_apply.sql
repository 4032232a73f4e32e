-- ack_apply applies acknowledgments to one group's cursor in one partition.
--
-- Outcomes, one per offset:
--   0 completed
--   1 failed: counted, and exhausted beyond retry_limit or on its last permitted delivery
--   2 retry: redelivered without counting a failure
--   3 dead-lettered on request
--   4 exhausted: held if the queue holds failed jobs; else dead-lettered, or skipped if it has dead letters disabled
--   5 postponed: as retry, and the delivery does not count
-- If an offset is named twice, done (0, 3, 4) wins over failed, failed over retry, and retry over
-- postponed. An offset without a record must be named too, or the cursor stops there. The broker
-- does that, and may name such offsets beyond its lease. A consumer's ack must stay within its lease.
--
-- Status (nothing is written unless it is 0):
--   0 applied; the cursor moves to the first offset that is not done
--   1 the lease is lost or lacks an offset; a negative offset means that the broker already found it lost
--   2 the group has no cursor here
--   3 more than p_acked_max offsets would be done ahead of the cursor, or failing
--
-- An ack for a message that was canceled under p_lease has no effect, and is listed in canceled with any status.
--
-- A lease ends when all its messages are done, or at the first one that is returned. In the
-- second case its holder may still send a late ack for each remaining message, until
-- that message is leased again. The partition pauses for the longest delay of the returned messages,
-- and while it has a held one.
--
-- Locks: the cursor, then its rows in retries and canceled_deliveries. The caller passes letters to
-- dead_letters_add after it has locked its last cursor.
-- Indexes: the primary keys.
CREATE FUNCTION ack_apply(
    p_group     text,
    p_partition bigint,
    p_lease     uuid,        -- null: any lease, or none
    p_offsets   bigint[],
    p_outcomes  smallint[],
    p_reasons   text[],      -- null, or one per offset
    p_delays    bigint[],    -- null, or per offset: null, or the delay in ms for outcomes 1, 2 and 5
    p_copies    jsonb,       -- null, or as for ack_copies
    p_consumer  boolean,     -- sent by a consumer, so the queue's ack mode applies
    p_acked_max integer,
    OUT status      smallint,
    OUT next_offset bigint,
    OUT lease_live  boolean,
    OUT wait_ms     bigint,    -- the retry delay that starts now, or null
    OUT dead        bigint[],
    OUT now_held    bigint[],  -- the offsets that these acks have put on hold, or null
    OUT offsets     bigint[],  -- with p_copies: the offset each ack was applied to
    OUT canceled    bigint[],
    OUT repeated    boolean,   -- an ack with a lease names a message that was already done
    OUT letters     jsonb      -- null if there are none
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_completed CONSTANT smallint := 0;
    c_failed    CONSTANT smallint := 1;
    c_dead      CONSTANT smallint := 3;
    c_exhausted CONSTANT smallint := 4;
    c_postponed CONSTANT smallint := 5;
    c_applied   CONSTANT smallint := 0;
    c_lost      CONSTANT smallint := 1;
    c_no_cursor CONSTANT smallint := 2;
    c_full      CONSTANT smallint := 3;
    v_cursor    cursors;
    v_queue     record;
    v_now       timestamptz;
    v_late      boolean;
    v_all_completed CONSTANT boolean := c_completed = ALL (p_outcomes);
    v_open      bigint[];          -- offsets of the caller's batch that await an ack
    v_implied   bigint[] := '{}';  -- completed by a cumulative ack
    v_done      bigint[];
    v_failed    bigint[] := '{}';
    v_exhausted bigint[];
    v_held      bigint[];
    v_postponed bigint[];
    v_returned  boolean := false;  -- a message is to be redelivered
    v_n         integer;
BEGIN
    lease_live := false;
    dead := '{}';
    SELECT c.* INTO v_cursor FROM cursors c
     WHERE c.partition_id = p_partition AND c.group_name = p_group FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        status := c_no_cursor;
        RETURN;
    END IF;
    IF v_cursor.delivery_as_of IS DISTINCT FROM v_cursor.committed_at THEN
        v_cursor := delivery_reset(v_cursor);
    END IF;
    SELECT q.*, ARRAY(SELECT d.record_offset FROM canceled_deliveries d
                       WHERE d.holder = p_lease::text AND d.partition_id = p_partition AND d.group_name = p_group) AS canceled
      INTO v_queue FROM log_partitions p
     CROSS JOIN LATERAL (SELECT x.id, x.retry_limit, x.max_deliveries, x.cumulative_ack, x.hold_failed,
                                x.dlq_disabled AND x.dlq_after_retries_disabled OR x.hold_failed AS no_letter
                           FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
     WHERE p.id = p_partition;
    v_now := clock_timestamp();
    next_offset := v_cursor.next_offset;
    lease_live := v_cursor.lease_id IS NOT NULL AND v_cursor.lease_until > v_now;
    v_late := COALESCE(p_lease = v_cursor.late_lease, false);

    -- Find the messages that the acks refer to, and check the lease.
    IF v_late OR v_cursor.lease_id IS NULL THEN
        -- An older broker leases offsets without removing them from late_offsets.
        v_open := ARRAY(SELECT o FROM unnest(v_cursor.late_offsets) o WHERE o > COALESCE(v_cursor.lease_end, -1));
    ELSIF p_copies IS NOT NULL OR v_queue.cumulative_ack OR NOT v_all_completed THEN
        v_open := ARRAY(SELECT generate_series(v_cursor.next_offset, v_cursor.lease_end) EXCEPT SELECT unnest(v_cursor.acked));
    END IF;
    IF p_copies IS NOT NULL THEN
        p_offsets := ack_copies(p_offsets, p_copies, v_open || v_queue.canceled);
        offsets := p_offsets;
    END IF;
    IF v_queue.canceled && p_offsets THEN
        canceled := ARRAY(SELECT unnest(p_offsets) INTERSECT SELECT unnest(v_queue.canceled));
    END IF;
    IF 0 > ANY (p_offsets) OR (CASE WHEN v_late THEN NOT p_offsets <@ (v_open || canceled)
                                    ELSE p_lease IS NOT NULL AND (NOT lease_live OR v_cursor.lease_id <> p_lease
                                                                  OR p_consumer AND v_cursor.lease_end < ANY (p_offsets)) END) THEN
        status := c_lost;
        RETURN;
    END IF;
    repeated := p_lease IS NOT NULL AND v_cursor.next_offset > ANY (p_offsets);
    IF p_lease IS NOT NULL AND NOT repeated AND v_cursor.acked <> '{}' THEN
        repeated := EXISTS (SELECT unnest(p_offsets) INTERSECT SELECT unnest(v_cursor.acked));
    END IF;
    IF p_consumer AND v_queue.cumulative_ack THEN
        v_implied := ARRAY(
            SELECT o FROM unnest(v_open) o
             WHERE o < (SELECT max(c.o) FROM (SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome) WHERE u.outcome = c_completed
                                              INTERSECT SELECT unnest(v_open || canceled)) c)
            EXCEPT SELECT unnest(p_offsets));
    END IF;

    -- Sort them into done, failed and dead.
    v_done := ARRAY(SELECT DISTINCT o FROM unnest(v_cursor.acked || v_implied || ARRAY(
                        SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome) WHERE u.outcome IN (c_completed, c_dead) OR u.outcome = c_exhausted AND NOT v_queue.hold_failed)) o
                     WHERE o >= v_cursor.next_offset ORDER BY o);
    IF NOT v_all_completed THEN
        v_failed := ARRAY(SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome)
                           WHERE u.outcome = c_failed AND u.o >= v_cursor.next_offset EXCEPT SELECT unnest(v_done));
        v_exhausted := ARRAY(
            SELECT f FROM unnest(v_failed) f
             WHERE v_queue.retry_limit <= COALESCE((SELECT r.failures FROM retries r WHERE r.partition_id = p_partition
                                                       AND r.group_name = p_group AND r.record_offset = f), 0)
                OR f = v_cursor.isolated_offset AND v_queue.max_deliveries BETWEEN 1 AND delivery_count(v_cursor, f));
        dead := ARRAY(SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome)
                       WHERE (u.outcome = c_dead OR u.outcome = c_exhausted AND NOT v_queue.no_letter) AND u.o >= v_cursor.next_offset
                      UNION SELECT unnest(v_exhausted) WHERE NOT v_queue.no_letter
                      EXCEPT SELECT unnest(v_cursor.acked) ORDER BY 1);
        IF v_queue.hold_failed THEN
            v_held := ARRAY(SELECT unnest(v_exhausted) UNION SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome) WHERE u.outcome = c_exhausted);
            v_exhausted := '{}';
        END IF;
        v_failed := ARRAY(SELECT unnest(v_failed) EXCEPT SELECT unnest(v_exhausted) ORDER BY 1);
        v_done := ARRAY(SELECT unnest(v_done || v_exhausted) ORDER BY 1);
        v_returned := EXISTS (SELECT o FROM unnest(p_offsets) o WHERE o >= v_cursor.next_offset EXCEPT SELECT unnest(v_done));
    END IF;
    -- v_done is sorted and distinct, so this counts its offsets before the first gap.
    SELECT count(*) INTO v_n FROM unnest(v_done) WITH ORDINALITY d(o, i) WHERE d.o = v_cursor.next_offset + d.i - 1;
    IF GREATEST(cardinality(v_done) - v_n, v_cursor.failing + cardinality(v_failed)) > p_acked_max THEN
        status := c_full;
        dead := '{}';
        RETURN;
    END IF;
    status := c_applied;
    next_offset := v_cursor.next_offset + v_n;
    IF canceled IS NOT NULL THEN
        PERFORM canceled_forget(p_lease::text, p_partition, p_group, canceled);
    END IF;

    -- A postponed delivery is subtracted at its offset, and added back for the offsets below it.
    IF c_postponed = ANY (p_outcomes) THEN
        v_postponed := ARRAY(SELECT unnest(v_open)
                             INTERSECT SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome) GROUP BY u.o HAVING min(u.outcome) = c_postponed);
        SELECT COALESCE(array_agg(g.upto ORDER BY g.upto), '{}'), COALESCE(array_agg(g.times ORDER BY g.upto), '{}')
          INTO v_cursor.delivered_to, v_cursor.delivered_times
          FROM (SELECT d.upto, sum(d.times)::integer AS times
                  FROM (SELECT x.upto, x.times, true AS lease_ended FROM unnest(v_cursor.delivered_to, v_cursor.delivered_times) x(upto, times)
                        UNION ALL SELECT o, -1, false FROM unnest(v_postponed) o
                        UNION ALL SELECT o - 1, 1, false FROM unnest(v_postponed) o) d
                 WHERE d.upto >= ack_apply.next_offset GROUP BY d.upto HAVING bool_or(d.lease_ended) OR sum(d.times) <> 0) g;
        IF v_cursor.isolated_offset = ANY (v_postponed) THEN
            v_cursor.isolated_offset := NULL;
        END IF;
    END IF;

    -- Update the leases. A late ack does not end another consumer's lease.
    IF v_cursor.late_offsets <> '{}' THEN
        v_cursor.late_offsets := ARRAY(SELECT o FROM unnest(v_cursor.late_offsets) o WHERE o > COALESCE(v_cursor.lease_end, -1)
                                       EXCEPT SELECT unnest(p_offsets || v_implied) ORDER BY 1);
    END IF;
    IF lease_live AND v_returned AND NOT v_late THEN
        lease_live := false;
        v_open := ARRAY(SELECT unnest(v_open) EXCEPT SELECT unnest(p_offsets || v_implied) ORDER BY 1);
        IF v_open <> '{}' THEN
            v_cursor.late_lease := v_cursor.lease_id;
            v_cursor.late_offsets := v_open;
        END IF;
    END IF;
    lease_live := lease_live AND next_offset <= v_cursor.lease_end;

    -- Record dead letters and failures.
    IF dead <> '{}' THEN
        SELECT jsonb_agg(jsonb_build_object(
                   'queue', v_queue.id, 'partition', p_partition, 'group', p_group, 'offset', a.o, 'failures', a.failed::integer + COALESCE(r.failures, 0),
                   'reason', letter_reason(CASE WHEN NOT a.exhausted THEN COALESCE(a.reason, '') END, delivery_count(v_cursor, a.o),
                                             v_queue.max_deliveries, r.last_error)))
          INTO letters
          FROM (SELECT u.o, bool_or(u.outcome = c_failed) AS failed, bool_or(u.outcome = c_exhausted) AS exhausted,
                       (array_agg(u.reason ORDER BY u.i) FILTER (WHERE u.reason <> ''))[1] AS reason
                  FROM unnest(p_offsets, p_outcomes, p_reasons) WITH ORDINALITY u(o, outcome, reason, i)
                 WHERE u.o = ANY (dead) GROUP BY u.o) a
          LEFT JOIN LATERAL (SELECT x.failures, x.last_error FROM retries x
                              WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset = a.o LIMIT 1) r ON true;
    END IF;
    IF v_failed <> '{}' THEN
        INSERT INTO retries AS r (partition_id, group_name, record_offset, failures, last_error)
        SELECT p_partition, p_group, u.o, 1, (array_agg(u.reason ORDER BY u.i) FILTER (WHERE u.reason <> ''))[1]
          FROM unnest(p_offsets, p_outcomes, p_reasons) WITH ORDINALITY u(o, outcome, reason, i)
         WHERE u.outcome = c_failed AND u.o IN (SELECT unnest(v_failed)) GROUP BY u.o
        ON CONFLICT (partition_id, group_name, record_offset) DO UPDATE
           SET failures = r.failures + 1, last_error = COALESCE(EXCLUDED.last_error, r.last_error);
    END IF;
    IF v_held <> '{}' THEN
        now_held := ARRAY(SELECT o FROM unnest(v_held) o WHERE o >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition));
        UPDATE retries r SET held = false  -- left by a hold that a Kafka commit has ended
         WHERE v_cursor.not_before IS DISTINCT FROM 'infinity' AND r.partition_id = p_partition AND r.group_name = p_group AND r.held;
        INSERT INTO retries (partition_id, group_name, record_offset, failures, held) SELECT p_partition, p_group, unnest(v_held), 0, true
            ON CONFLICT (partition_id, group_name, record_offset) DO UPDATE SET held = true;
    END IF;
    IF v_returned THEN
        SELECT NULLIF(max(COALESCE(u.delay, CASE WHEN u.outcome = c_failed THEN retry_delay(q, (
                   SELECT r.failures FROM retries r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = u.o)) END)), 0)
          INTO wait_ms
          FROM unnest(p_offsets, p_outcomes, p_delays) u(o, outcome, delay), queues q
         WHERE q.id = v_queue.id AND u.o >= v_cursor.next_offset AND u.o NOT IN (SELECT unnest(v_done || v_held));
    END IF;
    IF v_returned AND (p_outcomes && '{1, 2}' OR wait_ms IS NOT NULL) THEN
        v_cursor.expired_to := '{}';
    ELSIF v_cursor.expired_to <> '{}' THEN
        v_cursor.expired_to := ARRAY(SELECT o FROM unnest(v_cursor.expired_to) o WHERE o >= ack_apply.next_offset);
    END IF;
    IF v_cursor.failing > 0 OR v_failed || v_held <> '{}' THEN
        DELETE FROM retries r
         WHERE r.partition_id = p_partition AND r.group_name = p_group
           AND (r.record_offset < ack_apply.next_offset OR r.record_offset = ANY (v_done));
        SELECT count(*) INTO v_cursor.failing FROM retries r WHERE r.partition_id = p_partition AND r.group_name = p_group;
    END IF;
    IF v_held <> '{}' OR v_cursor.not_before = 'infinity' THEN
        v_cursor.not_before := CASE WHEN cursor_held(p_partition, p_group) <> '{}' THEN 'infinity' ELSE NULLIF(v_cursor.not_before, 'infinity') END;
    END IF;
    UPDATE cursors c
       SET next_offset = ack_apply.next_offset, committed = NULL, kafka = false, committed_at = v_now, acked = v_done[v_n + 1 :],
           lease_id = CASE WHEN lease_live THEN c.lease_id END,
           lease_end = CASE WHEN lease_live THEN c.lease_end END,
           lease_until = CASE WHEN lease_live THEN c.lease_until END,
           not_before = GREATEST(v_now + wait_ms * interval '1 millisecond', v_cursor.not_before), failing = v_cursor.failing,
           delivered_to = v_cursor.delivered_to, delivered_times = v_cursor.delivered_times, isolated_offset = v_cursor.isolated_offset,
           late_lease = v_cursor.late_lease, late_offsets = v_cursor.late_offsets, expired_to = v_cursor.expired_to, delivery_as_of = v_now
     WHERE c.partition_id = p_partition AND c.group_name = p_group;
END
$$;
