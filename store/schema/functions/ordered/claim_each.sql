-- claim_each is the general path of claim. It leases the candidates one after another, and returns the partitions
-- that it has leased (given) and refused. The caller stores the row of leases.
--
-- With max_deliveries, a message's last permitted delivery is isolated: it is the only
-- message of its lease. If that delivery does not complete it, the next claim dead-letters
-- or holds it. So a message is never dead-lettered because a neighbour crashed the consumer.
--
-- The replays that precede a cursor's next message come first, in a batch of their own. Any other batch ends before the first replay.
--
-- Locks: that of limits_lock for at most one queue; those of cursors_start; cursors; then dead_segments. An existing cursor is
-- skipped if it is locked, so it may be taken in the candidates' order. The insert of a new cursor may wait, so its partition id
-- must be higher than that of every cursor held. Indexes: the primary keys.
CREATE FUNCTION claim_each(
    p_group text, p_partitions bigint[], p_most integer, p_batch integer, p_bytes bigint, p_lease uuid, p_lease_ms bigint, p_confirm boolean,
    OUT given bigint[], OUT counted_to bigint[], OUT lease_ms bigint, OUT until timestamptz,
    OUT refused bigint[], OUT refusals text[], OUT refused_until timestamptz[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_offsets integer := p_batch;
    v_bytes   bigint := p_bytes;
    v_limited bigint;            -- the queue whose limits are locked
    v_left    integer;           -- how many more messages its max_leased allows
    v_queue   queues;            -- the latest candidate's queue that has a rate
    v_allowed integer;           -- how many messages the candidate's rates allow
    v_highest bigint;            -- no cursor with a higher id is locked; null before any cursor is locked
    v_started bigint[] := '{}';  -- the candidates whose missing cursors were created in advance
    v_refusal text;
    v_wait    timestamptz;
    v_cursor  cursors;
    v_next    bigint;
    v_replay  cursor_replays;    -- set if the first message is a replay
    v_count   bigint;            -- deliveries so far of the first message
    v_most    integer;           -- messages in the batch
    v_counts  boolean;
    v_isolate boolean;
    v_ms      bigint;
    v_until   timestamptz;
    k         record;
    batch     record;
BEGIN
    given := '{}';
    FOR k IN SELECT c.i, c.id, c.queue_id, c.refusal, c.stable, c.held_until, c.cursor_row, c.start_offset,
                    c.lease_seconds, c.delay_seconds, c.max_deliveries, c.max_leased, c.rated,
                    partition_batch(c.leased_max, c.rated, p_batch, p_most) AS most
               FROM ordered_candidates(p_group, p_partitions, v_now) c ORDER BY c.i
    LOOP
        v_refusal := k.refusal;
        v_wait := CASE WHEN v_refusal = 'later' THEN k.held_until END;
        v_allowed := NULL;
        IF v_refusal IS NULL AND k.rated AND k.queue_id IS DISTINCT FROM v_queue.id THEN
            SELECT q.* INTO v_queue FROM queues q WHERE q.id = k.queue_id;
        END IF;
        IF v_refusal IS NULL AND (k.max_leased > 0 OR k.rated AND v_queue.max_rate > 0) THEN
            IF k.queue_id IS DISTINCT FROM v_limited THEN
                EXIT WHEN COALESCE(v_limited, v_highest) IS NOT NULL;  -- waiting could deadlock
                IF k.max_leased > 0 THEN
                    v_left := leases_left(k.queue_id, p_group, k.max_leased, p_partitions);
                ELSE
                    PERFORM limits_lock(k.queue_id, p_group, true);
                END IF;
                v_limited := k.queue_id;
            END IF;
            v_refusal := CASE WHEN v_left <= 0 THEN 'limited' END;
        END IF;

        -- Lock the cursor and check again.
        IF v_refusal IS NULL THEN
            IF v_highest IS NULL AND k.i < cardinality(p_partitions) THEN
                IF p_partitions <> ARRAY(SELECT u.id FROM unnest(p_partitions) u(id) ORDER BY u.id) THEN
                    v_started := cursors_start(p_group, p_partitions[k.i :], p_most, p_batch);
                    v_highest := v_started[cardinality(v_started)];
                END IF;
            END IF;
            IF k.cursor_row IS NULL AND k.id <> ALL (v_started) THEN
                EXIT WHEN k.id < v_highest;
                PERFORM cursors_start(p_group, ARRAY[k.id], 1, 1);
            END IF;
            v_highest := GREATEST(v_highest, k.id);
            SELECT c.* INTO v_cursor FROM cursors c WHERE c.partition_id = k.id AND c.group_name = p_group FOR NO KEY UPDATE SKIP LOCKED;
            v_refusal := CASE WHEN NOT FOUND THEN 'busy' END;
        END IF;
        IF v_refusal IS NULL THEN
            IF v_cursor.delivery_as_of IS DISTINCT FROM v_cursor.committed_at THEN
                v_cursor := delivery_reset(v_cursor);
            END IF;
            v_next := cursor_next(v_cursor, k.start_offset);
            v_replay := NULL;
            IF v_cursor.replay_from < v_next THEN
                SELECT r.* INTO v_replay FROM cursor_replays r WHERE r.partition_id = k.id AND r.group_name = p_group AND r.record_offset = v_cursor.replay_from;
            END IF;
            v_wait := GREATEST(v_cursor.lease_until, COALESCE(v_replay.due_at, v_cursor.not_before));
            v_refusal := CASE WHEN v_wait > clock_timestamp() THEN 'later' END;
        END IF;

        IF v_refusal IS NULL AND k.rated THEN
            v_allowed := (rates_allow(v_queue, p_group, true, ARRAY[k.id], ARRAY[v_offsets]))[1];
            IF v_allowed = 0 THEN
                -- The rate may allow a job by now, and then has no time.
                SELECT CASE WHEN r.partition_until IS NULL AND (r.queue_until IS NOT NULL OR v_queue.partition_rate = 0) THEN 'rate' ELSE 'partition_rate' END,
                       COALESCE(r.partition_until, r.queue_until, v_now)
                  INTO v_refusal, v_wait FROM limits_reached(k.queue_id, p_group, k.id, clock_timestamp()) r;
            END IF;
        END IF;

        IF v_refusal IS NULL THEN
            v_count := CASE WHEN k.max_deliveries > 0 THEN COALESCE(v_replay.deliveries, delivery_count(v_cursor, v_next)) END;
            v_isolate := is_last_delivery(v_count + 1, k.max_deliveries);
            EXIT WHEN v_isolate AND given <> '{}';
            IF is_last_delivery(v_count, k.max_deliveries) AND COALESCE(v_replay.last_delivery, v_cursor.isolated_offset = v_next) THEN
                PERFORM acks_apply(jsonb_build_array(jsonb_build_object(
                    'group', p_group, 'partition', k.id, 'offsets', ARRAY[COALESCE(v_replay.record_offset, v_next)], 'outcomes', ARRAY['exhausted']
                )), 2147483647);
                EXIT;  -- no cursor may be locked after dead_segments
            END IF;
            v_most := CASE WHEN v_isolate THEN 1 ELSE LEAST(v_offsets, v_allowed, k.most, CASE WHEN k.queue_id = v_limited THEN v_left END) END;
            IF v_replay.letter IS NULL THEN
                v_most := LEAST(v_most, CASE WHEN v_cursor.replay_from > v_next THEN v_cursor.replay_from - v_next END);
                batch := claim_batch(k.id, v_next, k.stable, k.delay_seconds, v_most, v_bytes, given = '{}');
            ELSE
                batch := replays_batch(v_cursor, v_next, k.max_deliveries, v_most, v_bytes, given = '{}');
            END IF;
            EXIT WHEN batch.too_large;
            v_wait := batch.delayed_until;
            v_refusal := CASE WHEN batch.last IS NOT NULL THEN NULL WHEN v_wait IS NULL THEN 'nothing' ELSE 'later' END;
        END IF;
        IF v_refusal IS NOT NULL THEN
            refused := refused || k.id;
            refusals := refusals || v_refusal;
            refused_until := array_append(refused_until, v_wait);
            EXIT WHEN v_refusal = 'rate';  -- the next candidates are probably in the same queue
            CONTINUE;
        END IF;

        v_ms := COALESCE(p_lease_ms, k.lease_seconds * 1000::bigint);
        v_until := clock_timestamp() + v_ms * interval '1 millisecond';
        v_counts := NOT (v_isolate AND p_confirm);
        IF v_replay.letter IS NULL THEN
            PERFORM cursor_lease(v_cursor, v_next, batch.last, p_lease, v_until, v_isolate, v_counts);
            v_most := batch.last - v_next + 1;
        ELSE
            PERFORM replays_lease(v_cursor, batch.last, p_lease, v_until, v_isolate, v_counts);
            v_most := batch.messages;
            batch.last := -1;
        END IF;
        IF k.rated THEN
            PERFORM rates_count(v_queue, p_group, ARRAY[k.id], ARRAY[v_most - (SELECT count(*)::integer FROM unnest(v_cursor.acked) a WHERE a BETWEEN v_next AND batch.last)]);
        END IF;
        given := given || k.id;
        counted_to := array_append(counted_to, CASE WHEN v_counts THEN batch.last END);
        lease_ms := GREATEST(lease_ms, v_ms);
        until := GREATEST(until, v_until);
        v_left := v_left - CASE WHEN k.queue_id = v_limited THEN v_most ELSE 0 END;
        v_offsets := v_offsets - v_most;
        v_bytes := v_bytes - batch.bytes;
        EXIT WHEN v_isolate OR cardinality(given) = p_most OR v_offsets <= 0 OR v_bytes <= 0;
    END LOOP;
END
$$;
