-- share_grant locks proposed offsets for one consumer. p_want is the JSON form of
-- store.ShareWant, and the arrays are the fields of store.ShareProposal.
--
-- It grants offsets that are available or start at next_offset, and finishes those that hold
-- no deliverable record. So next_offset never passes a record that was not granted. A last
-- attempt is the only record of its grant. If the want has confirm set, that attempt counts only
-- after share_confirm. stored_grants names the elements of each grant.
--
-- With order by key, next_offset also passes the ascending offsets p_blocked, which the caller must store with keys_wait.
-- The proposal's runs before index p_run are used up. The caller passes the result run as p_run for the next want.
-- p_most, unless it is null, limits the records even within a batch. granted counts them.
--
-- Locks: the caller holds that of share_lock. Index: share_ranges_pkey.
CREATE FUNCTION share_grant(
    s share_progress, p_kind text, p_want jsonb,
    p_firsts bigint[], p_lasts bigint[], p_producers bigint[], p_batch_ends bigint[], p_batch_totals bigint[],
    p_offsets bigint[], p_keys bigint[], p_blocked bigint[], p_run integer, p_most bigint,
    OUT next_offset bigint, OUT unfinished bigint, OUT grants bigint[], OUT run integer, OUT granted bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_hole    CONSTANT bigint := -2;
    c_keys_max CONSTANT integer := 200;  -- of a range, so that its row stays short; each split copies them
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_records bigint := LEAST((p_want -> 'records')::bigint, p_most);
    v_bytes   bigint := (p_want -> 'bytes')::bigint;    -- the highest running total that fits
    v_first   boolean := (p_want -> 'first')::boolean;  -- the response is still empty
    v_more    boolean := s.due_at <= v_now;             -- there may be available ranges
    v_charged integer := 0;                             -- the last batch of the grant so far
    v_batch   integer;
    v_fits    integer;
    v_place   integer;       -- of v_at in p_blocked
    v_at      bigint := 0;
    v_to      bigint;
    v_n       bigint;
    v_ahead   share_ranges[] := '{}';  -- the next available ranges, from the element v_range on
    v_range   integer := 1;
    v_taken   bigint[];        -- the last offsets of the ranges to delete
    v_new     share_ranges[];  -- to insert; order by key makes many
    g         share_ranges;    -- the latest of them
    r         share_ranges;  -- the available range at v_at; null at next_offset
    v_final   boolean;
    v_counts  boolean;
BEGIN
    next_offset := s.next_offset;
    unfinished := s.unfinished;
    grants := '{}';
    run := p_run;
    granted := 0;
    g.partition_id := s.partition_id;
    g.group_name := s.group_name;
    g.state := 'acquired';
    g.due_at := v_now + (p_want -> 'lockMs')::bigint * interval '1 millisecond';
    g.member := p_want ->> 'member';
    g.session := (p_want ->> 'session')::uuid;
    <<runs>>
    FOR i IN p_run .. cardinality(p_firsts) LOOP
        run := i;
        v_at := GREATEST(v_at, p_firsts[i]);
        WHILE v_at <= p_lasts[i] LOOP
            r := NULL;
            IF v_at > next_offset THEN
                EXIT runs;
            ELSIF v_at < next_offset THEN
                WHILE v_ahead[v_range].last_offset < v_at LOOP
                    v_range := v_range + 1;
                END LOOP;
                IF v_more AND v_range > cardinality(v_ahead) THEN
                    v_ahead := ARRAY(SELECT x FROM share_ranges x
                                      WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset >= v_at
                                        AND x.last_offset < s.next_offset AND x.state = 'available' AND x.due_at <= v_now
                                      ORDER BY x.last_offset LIMIT GREATEST(v_records, 1));
                    v_range := 1;
                    v_more := cardinality(v_ahead) > 0;
                END IF;
                r := v_ahead[v_range];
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
                    EXIT runs;
                END IF;
                v_place := width_bucket(v_at, p_blocked);
                IF p_blocked[v_place] = v_at THEN
                    v_at := v_at + 1;
                    next_offset := v_at;
                    CONTINUE;
                END IF;
                v_to := LEAST(v_to, p_blocked[v_place + 1] - 1, v_at + c_keys_max - 1);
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
                v_final := is_last_delivery(COALESCE(r.deliveries, 0) + 1, (p_want -> 'deliveriesMax')::integer);
                IF v_n <= 0 OR granted = p_most OR v_fits < v_batch OR v_final AND NOT v_first THEN
                    EXIT runs;
                END IF;
                v_to := LEAST(v_to, v_at + p_most - granted - 1, p_batch_ends[v_fits], CASE
                    WHEN v_final THEN v_at
                    WHEN (p_want -> 'exact')::boolean THEN v_at + v_n - 1
                    ELSE p_batch_ends[width_bucket(v_at + v_n - 2, p_batch_ends) + 1] END);
                v_charged := width_bucket(v_to - 1, p_batch_ends) + 1;
                v_records := CASE WHEN v_final THEN 0 ELSE v_records - (v_to - v_at + 1) END;
                granted := granted + v_to - v_at + 1;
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
                    v_ahead[v_range].first_offset := v_to + 1;
                ELSE
                    v_taken := array_append(v_taken, v_to);
                END IF;
                IF r.first_offset < v_at THEN
                    r.last_offset := v_at - 1;
                    INSERT INTO share_ranges SELECT r.*;
                END IF;
            END IF;
            IF p_producers[i] <> c_hole THEN
                v_counts := (v_final AND (p_want -> 'confirm')::boolean) IS NOT TRUE;
                g.first_offset := v_at;
                g.last_offset := v_to;
                g.deliveries := COALESCE(r.deliveries, 0) + v_counts::integer;
                g.acked_deliveries := COALESCE(LEAST(r.acked_deliveries, r.deliveries), 0);
                g.failures := CASE WHEN p_kind = 'unordered' THEN COALESCE(r.failures, 0) END;
                g.last_attempt := v_final AND v_counts;
                g.dead_letter := (p_want -> 'deadLetter')::boolean OR r.dead_segment IS NOT NULL;
                g.producer_id := CASE WHEN r.dead_segment IS NULL THEN NULLIF(p_producers[i], -1) END;
                g.ready_at := r.ready_at;
                g.dead_segment := r.dead_segment;
                g.last_error := r.last_error;
                g.failed_at := r.failed_at;
                IF p_keys IS NOT NULL THEN
                    g.keys := p_keys[width_bucket(v_at, p_offsets) : width_bucket(v_to, p_offsets)];
                    g.keys_from := v_at;
                END IF;
                v_new := array_append(v_new, g);
                unfinished := unfinished + v_to - v_at + 1;
                grants := grants || ARRAY[[v_at, v_to, COALESCE(r.deliveries, 0) + 1, v_final::integer, (NOT v_counts)::integer,
                                           COALESCE(r.deliveries, 0) - g.acked_deliveries]];
            END IF;
            v_at := v_to + 1;
        END LOOP;
    END LOOP;

    IF v_taken IS NOT NULL THEN
        DELETE FROM share_ranges x WHERE x.ctid = ANY (ARRAY(
            SELECT (SELECT y.ctid FROM share_ranges y WHERE y.partition_id = s.partition_id AND y.group_name = s.group_name AND y.last_offset = o)
              FROM unnest(v_taken) o));
    END IF;
    INSERT INTO share_ranges SELECT * FROM unnest(v_new);
END
$$;
