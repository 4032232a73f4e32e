-- share_apply_one is share_apply_fast for a single call, with the same conditions and effects. It runs only the statements
-- that the call needs, and they have no joins, whose setup costs more than a few rows. The group must have a state in
-- the partition. A want whose lease has a row already makes the call fail.
--
-- It returns a record with the columns of share_apply_fast, or null if the call is not served. Like append_one, it sets no search_path.
--
-- Locks: the partition's row of share_partitions, skipped if locked unless p_wait; then the call's advisory lock, skipped if locked;
-- then those of rates_allow. Indexes: the primary keys.
CREATE FUNCTION share_apply_one(
    p_queue bigint, p_group text, p_kind text, p_wait boolean, p_call uuid, p_partition bigint, p_reset uuid, p_epoch integer,
    p_first bigint, p_last bigint, p_latest bigint, p_total integer, p_locks_max integer,
    -- Null without acks:
    p_ack_member text[], p_ack_first bigint[], p_ack_last bigint[],
    -- Null without wants:
    p_member text[], p_session uuid[], p_skip integer[], p_records integer[], p_lock_ms bigint[], p_dead_letter boolean[],
    p_key_order boolean, p_keys bigint[]
) RETURNS record
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    s              share_progress;
    v_now          timestamptz;
    v_exists       boolean;
    v_subscribed   boolean;
    v_unlimited    boolean;
    v_leased_max   integer;
    v_rated        boolean;
    v_queue        queues;    -- only if v_rated
    v_cumulative   boolean;
    v_dead_letters boolean;
    v_paused       boolean;
    v_epoch        integer;
    v_log_start    bigint;
    v_log_end      bigint;
    v_open_from    bigint;
    v_last_abort   bigint;
    v_range        tid;
    v_held         tid[];
    v_applied      integer[];
    v_refused      integer[];
    v_kept         bigint;    -- the unfinished records that no ack completes
    v_next         bigint;    -- the first offset that no want gets
    v_last         bigint[];  -- of each want that gets records; those are the first ones
    v_grants       jsonb[] := '{}';
BEGIN
    IF p_wait THEN
        PERFORM FROM share_partitions x WHERE x.partition_id = p_partition AND x.group_name = p_group FOR UPDATE;
    ELSE
        PERFORM FROM share_partitions x WHERE x.partition_id = p_partition AND x.group_name = p_group FOR UPDATE SKIP LOCKED;
    END IF;
    IF NOT (FOUND AND pg_try_advisory_xact_lock(hashtextextended(p_call::text, 0))) THEN
        RETURN NULL;
    END IF;
    v_now := clock_timestamp();
    SELECT x.deleted_at IS NULL, x.max_leased = 0, x.cumulative_ack AND p_kind = 'unordered', keeps_dead_letters(x) OR p_kind = 'share',
           NULLIF(x.max_leased_per_partition, 0), has_rates(x)
      INTO v_exists, v_unlimited, v_cumulative, v_dead_letters, v_leased_max, v_rated FROM queues x WHERE x.id = p_queue;
    SELECT x.kind = p_kind AND x.key_order = p_key_order AND x.protocol <> 'none', x.paused_at IS NOT NULL INTO v_subscribed, v_paused
      FROM subscriptions x WHERE x.queue_id = p_queue AND x.group_name = p_group;
    SELECT x.epoch INTO v_epoch FROM cluster x;
    SELECT x.start_offset INTO v_log_start FROM log_partitions x WHERE x.id = p_partition;
    SELECT x.* INTO s FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1;
    IF (v_exists AND v_subscribed AND v_epoch IS NOT NULL AND (LEAST(s.due_at, s.retry_at) <= v_now) IS NOT TRUE
        AND s.skipped IS NULL AND s.start_offset >= v_log_start) IS NOT TRUE THEN
        RETURN NULL;
    END IF;

    v_kept := s.unfinished;
    FOR j IN 1 .. COALESCE(cardinality(p_ack_last), 0) LOOP
        SELECT x.ctid INTO v_range FROM share_ranges x
         WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.last_offset = p_ack_last[j] AND x.first_offset = p_ack_first[j]
           AND x.state = 'acquired' AND x.member = p_ack_member[j] AND x.due_at > v_now AND x.dead_segment IS NULL;
        IF FOUND AND NOT v_cumulative THEN
            v_held := v_held || v_range;
            v_applied := v_applied || j;
            v_kept := v_kept - (p_ack_last[j] - p_ack_first[j] + 1);
        ELSIF p_kind = 'unordered' AND NOT p_key_order THEN
            v_refused := v_refused || j;
        ELSE
            RETURN NULL;
        END IF;
    END LOOP;
    v_next := s.next_offset;
    IF p_total > 0 THEN
        v_next := GREATEST(v_next, LEAST(v_next + p_total, p_last + 1));
        IF NOT (NOT v_paused AND v_unlimited AND v_epoch = p_epoch AND p_reset = s.reset_id
                AND s.next_offset BETWEEN p_first AND p_latest AND v_kept + v_next - s.next_offset <= p_locks_max) THEN
            RETURN NULL;
        END IF;
        IF v_kept + v_next - s.next_offset > v_leased_max THEN
            RETURN NULL;
        END IF;
        FOR j IN 1 .. cardinality(p_member) LOOP
            IF s.next_offset + p_skip[j] < v_next THEN
                v_last[j] := LEAST(s.next_offset + p_skip[j] + p_records[j], v_next) - 1;
                v_grants[j] := to_jsonb(ARRAY[[s.next_offset + p_skip[j], v_last[j], 1, 0, 0, 0]]);
            ELSE
                v_grants[j] := '[]';
            END IF;
        END LOOP;
    END IF;
    -- Keys need no check if no record waits for one, and the call takes either no record or the only unfinished one.
    IF p_key_order AND (s.awaited_keys IS NOT NULL OR v_next > s.next_offset AND s.unfinished + s.retries + v_next - s.next_offset > 1) THEN
        IF keys_plain_calls('{1}', p_group, ARRAY[p_partition], ARRAY[p_first], ARRAY[p_last], ARRAY[p_total],
                            ARRAY[1, COALESCE(cardinality(p_ack_last), 0) + 1], p_ack_last, '{1}', p_keys) = '{}' THEN
            RETURN NULL;
        END IF;
    END IF;
    IF v_rated AND v_next > s.next_offset THEN
        SELECT x.* INTO v_queue FROM queues x WHERE x.id = p_queue;
        IF (rates_allow(v_queue, p_group, true, ARRAY[p_partition], ARRAY[(v_next - s.next_offset)::integer]))[1] < v_next - s.next_offset THEN
            RETURN NULL;
        END IF;
    END IF;

    INSERT INTO calls (id, answer)
    VALUES (p_call, jsonb_build_object(
               'reset', s.reset_id, 'paused', v_paused, 'grants', v_grants, 'keyOrder', p_key_order,
               'finished', CASE WHEN p_kind = 'unordered' THEN v_applied END,
               'acked', array_fill(true, ARRAY[CASE WHEN p_kind = 'share' AND v_held IS NOT NULL THEN cardinality(v_held) ELSE 0 END])))
        ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN  -- it was retried or undone already
        RETURN NULL;
    END IF;
    -- The summary in s follows the ranges. It needs a scan only if some are deleted and others stay.
    IF v_held IS NOT NULL THEN
        DELETE FROM share_ranges x WHERE x.ctid = ANY (v_held);
        s.acked_at := v_now;
        IF v_kept = 0 THEN
            s.start_offset := s.next_offset;
            s.due_at := NULL;
        ELSE
            SELECT min(x.first_offset), min(x.due_at) INTO s.start_offset, s.due_at FROM share_ranges x
             WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.last_offset >= s.start_offset AND x.last_offset < v_next;
        END IF;
    END IF;
    IF v_last IS NOT NULL THEN
        IF v_rated THEN
            PERFORM rates_count(v_queue, p_group, ARRAY[p_partition], ARRAY[(v_next - s.next_offset)::integer]);
        END IF;
        INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                  deliveries, failures, last_attempt, dead_letter, acked_deliveries, keys, keys_from)
        SELECT p_partition, p_group, s.next_offset + p_skip[j], v_last[j], 'acquired', v_now + p_lock_ms[j] * interval '1 millisecond', p_member[j], p_session[j],
               1, CASE WHEN p_kind = 'unordered' THEN 0 END, false, p_dead_letter[j] AND v_dead_letters, 0,
               p_keys[1 + s.next_offset + p_skip[j] - p_first : 1 + v_last[j] - p_first], CASE WHEN p_key_order THEN s.next_offset + p_skip[j] END
          FROM generate_subscripts(v_last, 1) j;
        IF p_kind = 'unordered' THEN
            INSERT INTO leases (id, group_name, partitions, lease_ms, until, grants)
            SELECT p_member[j]::uuid, p_group, ARRAY[p_partition], p_lock_ms[j], v_now + p_lock_ms[j] * interval '1 millisecond',
                   jsonb_build_array(jsonb_build_array(p_partition, p_call, j - 1, s.reset_id, v_grants[j]))
              FROM generate_subscripts(v_last, 1) j;
        END IF;
        FOR j IN 1 .. cardinality(v_last) LOOP
            s.due_at := LEAST(s.due_at, v_now + p_lock_ms[j] * interval '1 millisecond');
        END LOOP;
    END IF;
    UPDATE share_progress x
       SET version = s.version + 1, next_offset = v_next, acked_at = s.acked_at, start_offset = s.start_offset,
           unfinished = v_kept + v_next - s.next_offset, due_at = s.due_at
     WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.version = s.version;
    SELECT x.end_offset + 1, x.open_from, x.last_abort INTO v_log_end, v_open_from, v_last_abort
      FROM log_txns x WHERE x.partition_id = p_partition ORDER BY x.end_offset DESC LIMIT 1;
    RETURN (1, v_refused, s.next_offset, s.unfinished, v_paused, s.reset_id, s.version + 1,
            GREATEST(v_log_start, LEAST(s.start_offset, s.retry_from)), v_next, v_kept + v_next - s.next_offset, s.retries, v_now,
            LEAST(s.due_at, s.retry_at), v_epoch, v_log_start, COALESCE(v_log_end, 0), v_open_from, v_last_abort);
END
$$;
