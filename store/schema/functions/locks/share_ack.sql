-- share_ack applies a member's acknowledgements, all or none. p_acks is an array of
-- [first offset, last offset, type, reason], ascending and without overlap. The types are:
--   0, 1 finished
--   2    released
--   3    rejected
--   4    renewed for p_lock_ms
--   5    failed: counted, then released, or rejected beyond p_retry_limit
--   6    rejected, with a dead letter even if they are disabled
--   7    postponed: released, and the delivery does not count
-- It returns the number of records finished, or null unless the member holds a live lock on
-- every offset.
--
-- Locks: the caller holds that of share_lock. Index: share_ranges_pkey.
CREATE FUNCTION share_ack(
    s share_progress, p_member text, p_acks jsonb, p_lock_ms bigint, p_retry_limit integer
) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now      CONSTANT timestamptz := clock_timestamp();
    v_old      bigint[] := '{}';        -- keys of the ranges to replace
    v_new      share_ranges[] := '{}';
    v_rest     share_ranges;            -- the part of the current range above the latest ack
    v_part     share_ranges;
    v_at       bigint;
    v_last     bigint;
    v_type     integer;
    v_finished bigint := 0;
BEGIN
    FOR i IN 0 .. jsonb_array_length(p_acks) - 1 LOOP
        v_at := (p_acks -> i -> 0)::bigint;
        v_last := (p_acks -> i -> 1)::bigint;
        v_type := (p_acks -> i -> 2)::integer;
        WHILE v_at <= v_last LOOP
            IF (v_at <= v_rest.last_offset) IS NOT TRUE THEN
                IF v_rest.first_offset <= v_rest.last_offset THEN
                    v_new := array_append(v_new, v_rest);
                END IF;
                SELECT r.* INTO v_rest FROM share_ranges r
                 WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= GREATEST(v_at, s.start_offset)
                 ORDER BY r.last_offset LIMIT 1;
                v_old := array_append(v_old, v_rest.last_offset);
            END IF;
            IF (v_rest.first_offset <= v_at AND v_rest.state = 'acquired' AND v_rest.member = p_member AND v_rest.due_at > v_now) IS NOT TRUE THEN
                RETURN NULL;
            END IF;
            v_part := v_rest;
            IF v_rest.first_offset < v_at THEN
                v_part.last_offset := v_at - 1;
                v_new := array_append(v_new, v_part);
            END IF;
            v_part.first_offset := v_at;
            v_part.last_offset := LEAST(v_last, v_rest.last_offset);
            v_at := v_part.last_offset + 1;
            v_rest.first_offset := v_at;
            IF v_type <= 1 THEN
                v_finished := v_finished + v_at - v_part.first_offset;
                CONTINUE;
            END IF;

            v_part.failures := v_part.failures + (v_type = 5)::integer;
            IF v_type = 5 AND p_acks -> i ->> 3 <> '' THEN
                v_part.last_error := p_acks -> i ->> 3;
            END IF;
            IF v_type = 7 THEN
                v_part.deliveries := GREATEST(v_part.deliveries - 1, 0);
                v_part.last_attempt := false;
            ELSIF v_type <> 4 THEN
                v_part.acked_deliveries := v_part.deliveries;
            END IF;
            IF v_type = 4 THEN
                v_part.due_at := v_now + p_lock_ms * interval '1 millisecond';
            ELSIF v_type IN (3, 6) OR v_part.last_attempt OR v_type = 5 AND v_part.failures > p_retry_limit THEN
                v_part.state := 'rejected';
                v_part.due_at := NULL;
                v_part.dead_letter := v_part.dead_letter OR v_type = 6;
                v_part.reason := CASE v_type WHEN 2 THEN NULL WHEN 3 THEN 'rejected by the consumer' ELSE p_acks -> i ->> 3 END;
            ELSE
                v_part.state := 'available';
                v_part.due_at := '-infinity';
            END IF;
            v_new := array_append(v_new, v_part);
        END LOOP;
    END LOOP;
    IF v_rest.first_offset <= v_rest.last_offset THEN
        v_new := array_append(v_new, v_rest);
    END IF;
    FOREACH v_last IN ARRAY v_old LOOP
        DELETE FROM share_ranges r WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset = v_last;
    END LOOP;
    IF cardinality(v_new) > 0 THEN
        INSERT INTO share_ranges SELECT * FROM unnest(v_new);
    END IF;
    RETURN v_finished;
END
$$;
