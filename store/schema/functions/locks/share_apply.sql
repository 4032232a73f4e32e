-- share_apply serves the waiting requests for one partition and group in one commit: first
-- acknowledgements, then closed sessions and expiry, then acquisitions. The parameters are
-- the fields of store.ShareCall, and the result is the JSON form of store.ShareResult.
-- A want is one consumer's request for records, and a grant is a range that was locked for it. See share_grant.
--
-- Nothing is granted if the group was reset, or its order or the database epoch has changed, since the broker
-- read the state, or if the group is paused. A retry changes nothing, and returns the grants that are still locked.
--
-- A call that only adds records to responses which have some already does not wait for a locked partition, and grants nothing there.
--
-- Locks: the call's advisory lock; the subscription (shared) if the state is new; that of
-- share_lock; then replayed dead letters, that of limits_lock, and rows of leases. Indexes: the primary keys.
CREATE FUNCTION share_apply(
    p_call uuid, p_partition bigint, p_group text, p_kind text, p_reset uuid, p_epoch integer,
    p_acks jsonb, p_closed uuid[], p_wants jsonb,
    p_firsts bigint[], p_lasts bigint[], p_producers bigint[], p_batch_ends bigint[], p_batch_totals bigint[],
    p_done_leases uuid[] DEFAULT '{}', p_done_firsts bigint[] DEFAULT '{}', p_done_lasts bigint[] DEFAULT '{}',
    p_offsets bigint[] DEFAULT NULL, p_keys bigint[] DEFAULT NULL
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result   jsonb := call_begin(p_call);
    v_acked    boolean[] := '{}';
    v_finished integer[];
    v_done     record;
    v_grants   jsonb := '[]';
    v_expired  bigint;
    v_n        bigint;
    v_session  uuid;
    v_want     jsonb;
    v_left     integer;  -- how many more records max_leased allows; null without a limit
    v_allowed  integer;  -- how many records all limits allow; null without any
    v_started  integer := 0;
    v_queue    queues;   -- only with start limits
    v_early    boolean;  -- the subscription starts in the future
    v_blocked  bigint[];
    v_run      integer := 1;
    s          share_progress;
    k          record;
    g          record;
BEGIN
    IF v_result IS NULL AND NOT p_wants @> '[{"first": true}]' AND p_acks IS NULL AND p_closed = '{}' AND p_done_leases = '{}' THEN
        v_result := share_busy(p_partition, p_group);
        IF v_result IS NOT NULL THEN
            PERFORM call_end(p_call, v_result);
            RETURN v_result;
        END IF;
    END IF;
    s := share_lock(p_partition, p_group);
    IF v_result IS NOT NULL THEN
        RETURN v_result || jsonb_build_object('grants', ARRAY(
            SELECT to_jsonb(ARRAY(
                       SELECT ARRAY[r.first_offset, r.last_offset, e.deliveries, e.last_attempt::integer, e.uncounted::integer, e.expiries]
                         FROM stored_grants(w.grants) e, share_ranges r
                        WHERE r.partition_id = p_partition AND r.group_name = p_group AND s.reset_id = (v_result ->> 'reset')::uuid
                          AND r.last_offset BETWEEN e.first_offset AND e.last_offset AND r.deliveries = e.counted
                          AND r.state = 'acquired' AND r.member = p_wants -> (w.i::integer - 1) ->> 'member' AND r.due_at > clock_timestamp()
                        ORDER BY r.last_offset))
              FROM jsonb_array_elements(v_result -> 'grants') WITH ORDINALITY w(grants, i) ORDER BY w.i));
    END IF;
    SELECT p.queue_id, p.start_offset, q.cumulative_ack, q.max_leased, q.limited, q.dead_letters, b.paused_at IS NOT NULL AS paused, b.key_order, (SELECT c.epoch FROM cluster c) AS epoch
      INTO k FROM log_partitions p
     CROSS JOIN LATERAL (SELECT x.deleted_at, x.cumulative_ack, x.max_leased, has_start_limits(x) AS limited, keeps_dead_letters(x) AS dead_letters FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
     CROSS JOIN LATERAL (SELECT x.kind, x.paused_at, x.key_order, x.protocol FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = p_group LIMIT 1) b
     WHERE p.id = p_partition AND q.deleted_at IS NULL AND b.kind = p_kind
       AND (b.protocol <> 'none' OR p_wants IS NULL);  -- subscribe decides the order at the first pop
    IF s.version IS NULL AND p_wants IS NOT NULL THEN
        SELECT b.key_order, b.created_at > clock_timestamp() INTO k.key_order, v_early FROM subscriptions b
         WHERE b.queue_id = k.queue_id AND b.group_name = p_group AND b.kind = p_kind FOR KEY SHARE;
        IF FOUND THEN
            v_n := COALESCE((share_state(p_partition, p_group) ->> 'next')::bigint, 0);
            IF v_early AND v_n > ALL (p_lasts) THEN  -- with a state, it would get the records that arrive before its start
                RETURN jsonb_build_object('paused', k.paused, 'keyOrder', k.key_order);
            END IF;
            PERFORM share_create(k.queue_id, p_partition, p_group, v_n);
            s := share_lock(p_partition, p_group);
        END IF;
    END IF;
    IF s.version IS NULL OR k.queue_id IS NULL THEN
        RETURN '{}';
    END IF;

    IF p_done_leases <> '{}' AND p_kind = 'unordered' AND NOT k.cumulative_ack THEN
        IF k.key_order THEN
            v_done := share_finish_scattered(s, p_done_leases, p_done_firsts, p_done_lasts);
        ELSE
            v_done := share_finish(s, p_done_leases, p_done_firsts, p_done_lasts);
        END IF;
        v_finished := v_done.applied;
        s.unfinished := s.unfinished - v_done.records;
        s.acked_at := CASE WHEN v_finished IS NULL THEN s.acked_at ELSE clock_timestamp() END;
    END IF;
    FOR i IN 0 .. COALESCE(jsonb_array_length(p_acks), 0) - 1 LOOP
        v_n := (share_ack(s, p_acks -> i ->> 'member', p_acks -> i -> 'ranges', (p_acks -> i -> 'lockMs')::bigint)).finished;
        v_n := COALESCE(v_n, share_ack_uncanceled(s, p_acks -> i ->> 'member', p_acks -> i -> 'ranges', (p_acks -> i -> 'lockMs')::bigint));
        v_acked := array_append(v_acked, v_n IS NOT NULL);
        IF v_n IS NOT NULL THEN
            s.unfinished := s.unfinished - v_n;
            s.acked_at := clock_timestamp();
            IF s.replayed THEN
                PERFORM share_replays_done(s, p_acks -> i -> 'ranges');
            END IF;
        END IF;
    END LOOP;
    v_expired := share_unlock(s, NULL, k.start_offset);
    FOREACH v_session IN ARRAY p_closed LOOP
        PERFORM share_unlock(s, v_session, k.start_offset);
    END LOOP;
    s.next_offset := GREATEST(s.next_offset, k.start_offset);

    IF k.max_leased > 0 AND p_wants IS NOT NULL AND NOT k.paused THEN
        v_left := leases_left(k.queue_id, p_group, k.max_leased, ARRAY[p_partition]);
    END IF;
    v_allowed := v_left;
    IF k.limited AND p_wants IS NOT NULL AND NOT k.paused THEN
        SELECT x.* INTO v_queue FROM queues x WHERE x.id = k.queue_id;
        v_allowed := LEAST(v_left, share_allowed(v_queue, p_group, p_partition));
    END IF;
    IF p_wants IS NOT NULL AND k.epoch = p_epoch AND (p_reset IS NULL OR p_reset = s.reset_id) AND NOT k.paused AND v_allowed IS DISTINCT FROM 0
       AND k.key_order = (p_keys IS NOT NULL) THEN
        IF s.skipped IS NOT NULL AND s.skipped_for = s.reset_id THEN
            SELECT u.* INTO p_firsts, p_lasts, p_producers FROM share_skip(s.skipped, p_firsts, p_lasts, p_producers) u;
        END IF;
        IF s.retry_at <= clock_timestamp() AND p_firsts[1] < s.next_offset THEN
            s := share_resume(s, p_firsts, p_lasts, (p_wants -> 0 -> 'locksMax')::bigint);
        END IF;
        IF k.key_order THEN
            IF s.replayed AND s.due_at <= clock_timestamp() THEN
                s := share_defer(s, p_blocked => keys_contested(s));
            END IF;
            s := share_holes_drop(s, p_firsts, p_lasts, p_producers);
            v_blocked := keys_blocked(s, p_offsets, p_keys);
        END IF;
        FOR i IN 0 .. jsonb_array_length(p_wants) - 1 LOOP
            v_want := p_wants -> i;
            IF p_kind = 'unordered' AND NOT k.dead_letters THEN
                v_want := v_want || '{"deadLetter": false}';
            END IF;
            g := share_grant(s, p_kind, v_want, p_firsts, p_lasts, p_producers, p_batch_ends, p_batch_totals, p_offsets, p_keys, v_blocked, v_run,
                             v_allowed - v_started);
            v_run := g.run;
            s.next_offset := g.next_offset;
            s.unfinished := g.unfinished;
            v_started := v_started + g.granted;
            v_grants := v_grants || jsonb_build_array(g.grants);
            IF p_kind = 'unordered' AND g.grants <> '{}' THEN
                v_n := (v_want -> 'lockMs')::bigint;
                INSERT INTO leases AS l (id, group_name, partitions, lease_ms, until, grants)
                VALUES ((v_want ->> 'member')::uuid, p_group, ARRAY[p_partition], v_n, clock_timestamp() + v_n * interval '1 millisecond',
                        jsonb_build_array(jsonb_build_array(p_partition, p_call, i, s.reset_id, g.grants)))
                ON CONFLICT (id) DO UPDATE
                   SET partitions = ARRAY(SELECT DISTINCT unnest(l.partitions || p_partition) ORDER BY 1), grants = l.grants || EXCLUDED.grants,
                       lease_ms = GREATEST(l.lease_ms, EXCLUDED.lease_ms), until = GREATEST(l.until, EXCLUDED.until);
            END IF;
        END LOOP;
        IF v_started > 0 AND has_rates(v_queue) THEN
            PERFORM rates_count(v_queue, p_group, ARRAY[p_partition], ARRAY[v_started]);
        END IF;
        IF v_blocked[1] < s.next_offset THEN
            s := keys_wait(s, p_kind, v_blocked, p_offsets, p_keys);
        END IF;
    END IF;

    IF s.skipped IS NOT NULL AND (s.skipped_for <> s.reset_id OR s.skipped[1] <= s.next_offset) THEN
        s := share_skipped_save(s);
    END IF;
    v_n := s.rejected;
    s := share_save(s);
    v_result := jsonb_build_object('reset', s.reset_id, 'acked', v_acked, 'finished', v_finished, 'grants', v_grants,
                                   'expired', v_expired, 'rejected', s.rejected > v_n, 'paused', k.paused, 'keyOrder', k.key_order, 'limited', v_left = v_started);
    PERFORM call_end(p_call, v_result);
    RETURN v_result;
END
$$;
