-- acks_apply applies the acknowledgments of ordered and unordered groups in several partitions, and stores their results and dead letters.
--
-- p_acks is an array of objects in ascending (partition, group), with the fields of ackJSON in store/ack.go. Each goes to ack_apply
-- or unordered_ack. The result has an object for each, with the fields of ackedJSON, and "repeated" if an ack with a lease
-- names a finished message. "repeats" then lists those offsets. Unless its status is c_applied, nothing was written for that object. The others still apply.
--
-- A consumer's ack always has a lease. One without it comes from a cancellation or an exhausted delivery in an ordered group.
--
-- An ack with a range completes exactly those offsets, and first tries a fast path. That is share_finish for an
-- unordered group, or acks_fast for all acks at once if every group is ordered.
--
-- Locks: the state of unordered groups, all cursors, job_results, then dead_segments. Groups share the rows of dead_segments,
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
    IF p_acks @? '$[*].receipts' THEN
        p_acks := acks_check_receipts(p_acks);
    END IF;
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
                 "group" text, partition bigint, lease uuid, offsets bigint[], outcomes text[], reasons text[],
                 delays bigint[], no_receipt jsonb, consumer boolean, unordered boolean, range bigint[])) WITH ORDINALITY x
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
        v_result := CASE WHEN a.unordered THEN unordered_ack(a, p_acked_max) ELSE ack_apply(a, p_acked_max) END;
        v_results[a.ordinality] := v_result - 'letters' || CASE WHEN a.no_receipt IS NULL THEN '{}' ELSE jsonb_build_object('no_receipt', a.no_receipt) END;
        IF v_result -> 'letters' <> 'null' THEN
            v_letters := v_letters || (v_result -> 'letters');
        END IF;
    END LOOP;
    IF p_acks @? '$[*].results' THEN
        PERFORM results_store(p_acks, v_results);
    END IF;
    IF v_letters <> '[]' THEN
        PERFORM dead_letters_add(v_letters);
    END IF;
    RETURN to_jsonb(v_results);
END
$$;
