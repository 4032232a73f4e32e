-- acks_apply applies the acknowledgments of ordered and unordered groups in several partitions, and stores their dead letters.
--
-- p_acks is an array of objects that hold the arguments of ack_apply, in ascending
-- (partition, group). An object with "unordered" goes to unordered_ack instead. The result is an array of their results,
-- in the same order. A refusal in one partition does not affect the others.
--
-- An ack with a range completes exactly those offsets, and first tries a fast path. That is share_finish for an
-- unordered group, or acks_fast for all acks at once if every group is ordered.
--
-- Locks: the state of unordered groups, all cursors, then dead_segments. Groups share the rows of dead_segments,
-- so locking them cursor by cursor could deadlock.
CREATE FUNCTION acks_apply(p_acks jsonb, p_acked_max integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied CONSTANT integer := 0;
    v_results jsonb[] := array_fill(NULL::jsonb, ARRAY[jsonb_array_length(p_acks)]);
    v_letters jsonb := '[]';
    v_result  jsonb;
    a         record;
    r         record;
    s         share_progress;
BEGIN
    IF p_acks @? '$[*].range' AND NOT p_acks @? '$[*].unordered' THEN
        -- The fast path skips locked cursors, so it needs all of them first, in the lock order.
        SELECT array_agg(x.ordinality) AS positions, array_agg(x."group") AS groups, array_agg(x.partition) AS partitions, array_agg(x.lease) AS leases,
               array_agg(x.range[1]) AS firsts, array_agg(x.range[2]) AS lasts
          INTO a
          FROM ROWS FROM (jsonb_to_recordset(p_acks) AS ("group" text, partition bigint, lease uuid, range bigint[])) WITH ORDINALITY x
         CROSS JOIN LATERAL (SELECT FROM cursors c WHERE c.partition_id = x.partition AND c.group_name = x."group" FOR NO KEY UPDATE) locked;
        FOR r IN SELECT (e -> 0)::integer AS i, e -> 1 = '1' AS live
                   FROM jsonb_array_elements(acks_fast(gen_random_uuid(), a.groups, a.partitions, a.leases, a.firsts, a.lasts)) e
        LOOP
            v_results[a.positions[r.i]] := jsonb_build_object('status', c_applied, 'next_offset', a.lasts[r.i] + 1, 'lease_live', r.live);
        END LOOP;
    END IF;
    FOR a IN SELECT x.* FROM ROWS FROM (jsonb_to_recordset(p_acks) AS (
                 "group" text, partition bigint, lease uuid, offsets bigint[], outcomes smallint[], reasons text[],
                 delays bigint[], copies jsonb, consumer boolean, unordered boolean, range bigint[])) WITH ORDINALITY x
              WHERE v_results[x.ordinality] IS NULL
              ORDER BY x.unordered IS NOT TRUE, x.ordinality
    LOOP
        IF a.unordered AND a.range IS NOT NULL THEN
            s := share_lock(a.partition, a."group");
            SELECT (share_finish(s, ARRAY[a.lease], a.range[1:1], a.range[2:2])).applied INTO r FROM queues q
             WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = a.partition) AND NOT q.cumulative_ack;
            IF r.applied IS NOT NULL THEN
                v_results[a.ordinality] := jsonb_build_object('status', c_applied, 'lease_live', share_acked(s, p_acked_max));
                CONTINUE;
            END IF;
        END IF;
        IF a.unordered THEN
            v_result := unordered_ack(a."group", a.partition, a.lease, a.offsets, a.outcomes, a.reasons, a.delays, a.copies, a.consumer, p_acked_max);
            v_results[a.ordinality] := v_result - 'letters';
            v_letters := v_letters || COALESCE(v_result -> 'letters', '[]');
            CONTINUE;
        END IF;
        r := ack_apply(a."group", a.partition, a.lease, a.offsets, a.outcomes, a.reasons, a.delays, a.copies, a.consumer, p_acked_max);
        v_results[a.ordinality] := to_jsonb(r) - 'letters';
        IF r.letters IS NOT NULL THEN
            v_letters := v_letters || r.letters;
        END IF;
    END LOOP;
    IF v_letters <> '[]' THEN
        PERFORM dead_letters_add(v_letters);
    END IF;
    RETURN to_jsonb(v_results);
END
$$;
