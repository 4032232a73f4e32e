-- share_grant_4 locks proposed offsets for one consumer. p_want is the JSON form of
-- store.ShareWant, and the arrays are the fields of store.ShareProposal.
--
-- It grants offsets that are available or start at next_offset, and finishes those that hold
-- no deliverable record. So next_offset never passes a record that was not granted. A last
-- attempt is the only record of its grant. If the want has confirm set, that attempt counts only
-- after share_confirm_1. grants lists [first, last, deliveries, last attempt, uncounted, the
-- number of locks that have expired in a row].
--
-- With order by key, next_offset also passes the ascending offsets p_blocked, which the caller must store. The
-- runs before p_run are used up, and run is that value for the next want.
--
-- Locks: the caller holds that of share_lock_1. Index: share_ranges_pkey.
CREATE FUNCTION share_grant_4(
    s share_progress, p_kind text, p_want jsonb,
    p_firsts bigint[], p_lasts bigint[], p_producers bigint[], p_batch_ends bigint[], p_batch_totals bigint[],
    p_offsets bigint[], p_keys bigint[], p_blocked bigint[], p_run integer,
    OUT next_offset bigint, OUT unfinished bigint, OUT grants bigint[], OUT run integer
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_hole    CONSTANT bigint := -2;
    c_keys_max CONSTANT integer := 200;  -- of a range, so that its row stays short; each split copies them
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_records bigint := (p_want -> 'records')::bigint;
    v_bytes   bigint := (p_want -> 'bytes')::bigint;    -- the highest running total that fits
    v_first   boolean := (p_want -> 'first')::boolean;  -- the response is still empty
    v_more    boolean := s.due_at <= v_now;             -- there may be available ranges
    v_charged integer := 0;                             -- the last batch of the grant so far
    v_batch   integer;
    v_fits    integer;
    v_place   integer;       -- of v_at in p_blocked or p_offsets
    v_at      bigint := 0;
    v_to      bigint;
    v_n       bigint;
    r         share_ranges;  -- the available range at v_at; null at next_offset
    v_final   boolean;
    v_counts  boolean;
    v_acked   integer;       -- see share_ranges.acked_deliveries
BEGIN
    next_offset := s.next_offset;
    unfinished := s.unfinished;
    grants := '{}';
    run := p_run;
    FOR i IN p_run .. cardinality(p_firsts) LOOP
        run := i;
        v_at := GREATEST(v_at, p_firsts[i]);
        WHILE v_at <= p_lasts[i] LOOP
            r := NULL;
            IF v_at > next_offset THEN
                RETURN;
            ELSIF v_at < next_offset THEN
                IF v_more THEN
                    SELECT x.* INTO r FROM share_ranges x
                     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset >= v_at
                       AND x.last_offset < s.next_offset AND x.state = 'available' AND x.due_at <= v_now
                     ORDER BY x.last_offset LIMIT 1;
                END IF;
                v_at := GREATEST(v_at, COALESCE(r.first_offset, next_offset));
                EXIT WHEN v_at > p_lasts[i];
            END IF;
            v_to := LEAST(p_lasts[i], r.last_offset);
            IF p_producers[i] = c_hole AND r.dead_segment IS NOT NULL THEN  -- the broker did not know of this replay
                v_at := v_to + 1;
                CONTINUE;
            END IF;
            IF p_keys IS NOT NULL AND p_producers[i] <> c_hole THEN
                IF v_records <= 0 THEN
                    RETURN;
                END IF;
                v_place := width_bucket(v_at, p_blocked);
                IF p_blocked[v_place] = v_at THEN
                    v_at := v_at + 1;
                    next_offset := v_at;
                    CONTINUE;
                END IF;
                v_to := LEAST(v_to, p_blocked[v_place + 1] - 1, v_at + c_keys_max - 1);
                v_place := width_bucket(v_at, p_offsets);
            END IF;

            -- Apply the limits on records, locks, deliveries and bytes.
            IF p_producers[i] <> c_hole THEN
                v_n := LEAST(v_records, CASE WHEN v_at = next_offset THEN (p_want -> 'locksMax')::bigint - unfinished END);
                v_batch := width_bucket(v_at - 1, p_batch_ends) + 1;
                IF v_batch > v_charged THEN
                    v_bytes := v_bytes + COALESCE(p_batch_totals[v_batch - 1], 0) - COALESCE(p_batch_totals[v_charged], 0);
                ELSIF NOT (p_want -> 'exact')::boolean AND NOT v_final THEN
                    v_n := GREATEST(v_n, 1);  -- complete the batch
                END IF;
                v_fits := GREATEST(width_bucket(v_bytes, p_batch_totals), CASE WHEN v_first THEN v_batch ELSE v_charged END);
                v_final := (p_want -> 'deliveriesMax')::integer BETWEEN 1 AND COALESCE(r.deliveries, 0) + 1;
                IF v_n <= 0 OR v_fits < v_batch OR v_final AND NOT v_first THEN
                    RETURN;
                END IF;
                v_to := LEAST(v_to, p_batch_ends[v_fits], CASE
                    WHEN v_final THEN v_at
                    WHEN (p_want -> 'exact')::boolean THEN v_at + v_n - 1
                    ELSE p_batch_ends[width_bucket(v_at + v_n - 2, p_batch_ends) + 1] END);
                v_charged := width_bucket(v_to - 1, p_batch_ends) + 1;
                v_records := CASE WHEN v_final THEN 0 ELSE v_records - (v_to - v_at + 1) END;
                v_first := false;
            END IF;

            -- Take v_at to v_to from the log or out of the available range.
            IF v_at = next_offset THEN
                next_offset := v_to + 1;
            ELSE
                unfinished := unfinished - (v_to - v_at + 1);
                IF v_to < r.last_offset THEN
                    UPDATE share_ranges x SET first_offset = v_to + 1
                     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset = r.last_offset;
                ELSE
                    DELETE FROM share_ranges x
                     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset = r.last_offset;
                END IF;
                IF r.first_offset < v_at THEN
                    r.last_offset := v_at - 1;
                    INSERT INTO share_ranges SELECT r.*;
                END IF;
            END IF;
            IF p_producers[i] <> c_hole THEN
                v_counts := (v_final AND (p_want -> 'confirm')::boolean) IS NOT TRUE;
                v_acked := COALESCE(LEAST(r.acked_deliveries, r.deliveries), 0);
                INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                          deliveries, failures, last_attempt, dead_letter, producer_id, ready_at, dead_segment, acked_deliveries, last_error,
                                          keys, keys_from)
                VALUES (s.partition_id, s.group_name, v_at, v_to, 'acquired', v_now + (p_want -> 'lockMs')::bigint * interval '1 millisecond',
                        p_want ->> 'member', (p_want ->> 'session')::uuid, COALESCE(r.deliveries, 0) + v_counts::integer,
                        CASE WHEN p_kind = 'unordered' THEN COALESCE(r.failures, 0) END, v_final AND v_counts,
                        (p_want -> 'deadLetter')::boolean OR r.dead_segment IS NOT NULL,
                        CASE WHEN r.dead_segment IS NULL THEN NULLIF(p_producers[i], -1) END, r.ready_at, r.dead_segment, v_acked, r.last_error,
                        p_keys[v_place : v_place + v_to - v_at], p_offsets[v_place]);
                unfinished := unfinished + v_to - v_at + 1;
                grants := grants || ARRAY[[v_at, v_to, COALESCE(r.deliveries, 0) + 1, v_final::integer, (NOT v_counts)::integer,
                                           COALESCE(r.deliveries, 0) - v_acked]];
            END IF;
            v_at := v_to + 1;
        END LOOP;
    END LOOP;
END
$$;
