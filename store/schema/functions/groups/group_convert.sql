-- group_convert gives an HTTP group or a share group the order that its queue's options name, and keeps its progress. "verdict" is
-- converted, unchanged, or the reason why nothing has changed:
--   unknown     the group has no subscription
--   kafka       Kafka consumers use it
--   own         keeps_own_order applies to it. For an HTTP group, that counts only with p_keep_own
--   leased      a worker holds a job
--   large       it has more than p_rows partitions or begun jobs, or more than p_begun partitions with such jobs
--   unfinished  it has begun jobs, which a cursor cannot represent
--   keys        order by key needs the key of each begun job. "jobs" lists all as [partition, offset]
-- p_keys has the hashes of those keys, or 0 for none, as the broker read them at p_partitions and p_offsets in database
-- epoch p_epoch. p_slot and p_id identify the Kafka consumer group of the same name.
--
-- A topic's group that only a seek has created stays unchanged, since Kafka consumers may be about to use it. Its first
-- pop converts it, with p_popped. The group then gets the order p_kind, as subscribe names it, if the pop asks for one.
-- A share group keeps its record locks, and has no order in a queue with order=partition.
--
-- With p_pause, the verdicts leased and keys pause the group, so that a later call can succeed. Any other call ends that
-- pause. Its paused_at is infinity, which tells it from an operator's.
--
-- Locks: the group, the call, the subscription, share_partitions and cursors by partition, then dead_segments and replayed_ids.
-- Indexes: share_partitions_queue, cursors_group, transaction_offsets_group and the primary keys.
CREATE FUNCTION group_convert(
    p_call uuid, p_queue bigint, p_group text, p_slot integer, p_id bytea, p_rows integer, p_begun integer,
    p_epoch integer, p_partitions bigint[], p_offsets bigint[], p_keys bigint[], p_pause boolean DEFAULT false, p_keep_own boolean DEFAULT false,
    p_popped boolean DEFAULT false, p_kind text DEFAULT NULL
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_default_group CONSTANT text := chr(1);
    v_result  jsonb;
    v_verdict text;
    v_pause   timestamptz;
    v_parts   bigint[];
    v_begun   bigint[];  -- the partitions with rows in share_retries
    v_jobs    bigint[];
    v_outcomes job_outcomes[];
    v_replayed replayed_ids[];
    v_skips   group_skips[];
    b         subscriptions;
    q         record;
BEGIN
    PERFORM group_lock(p_group, true);
    v_result := call_begin(p_call);
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    SELECT x.* INTO b FROM subscriptions x WHERE x.queue_id = p_queue AND x.group_name = p_group FOR UPDATE;
    SELECT x.fixed, x.max_deliveries, b.kind = 'share' OR COALESCE(p_kind <> 'ordered', x.unordered) AS unordered,
           CASE p_kind WHEN 'key' THEN true WHEN 'ordered' THEN false ELSE x.key_order END AS key_order
      INTO q FROM queues x WHERE x.id = p_queue AND (x.deleted_at IS NULL) IS TRUE;
    v_verdict := CASE
        WHEN b.kind IS NULL OR q.fixed IS NULL THEN 'unknown'
        WHEN (b.kind <> 'ordered', b.key_order) = (q.unordered, q.key_order) OR p_popped AND b.protocol <> 'none' THEN 'unchanged'
        WHEN (p_keep_own OR b.kind = 'share') AND keeps_own_order(b, order_rank(q.unordered, q.key_order)) THEN 'own'
        WHEN b.kind = 'ordered' AND p_group <> c_default_group
             AND (b.protocol = 'kafka' OR group_members(p_slot, p_id) > 0 OR EXISTS (
                     SELECT FROM transaction_offsets o
                      WHERE o.group_name = p_group AND p_queue = (SELECT p.queue_id FROM log_partitions p WHERE p.id = o.partition_id))) THEN 'kafka'
        WHEN b.kind = 'ordered' AND b.protocol = 'none' AND q.fixed AND NOT p_popped THEN 'unchanged' END;
    IF v_verdict IS NULL THEN
        v_parts := ARRAY(SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = p_queue AND x.group_name = p_group
                          ORDER BY x.partition_id LIMIT p_rows + 1 FOR UPDATE)
                || ARRAY(SELECT c.partition_id FROM cursors c
                          WHERE c.group_name = p_group AND p_queue = (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id)
                          ORDER BY c.partition_id LIMIT p_rows + 1 FOR UPDATE);
        v_verdict := conversion_refusal(p_group, v_parts, p_rows, p_begun);
    END IF;
    IF v_verdict IS NULL THEN
        BEGIN
            PERFORM cursors_exhaust(p_group, v_parts, q.max_deliveries) WHERE b.kind = 'ordered' AND q.max_deliveries > 0;
            -- A trigger deletes these rows with the old state.
            v_outcomes := ARRAY(SELECT o FROM job_outcomes o WHERE o.partition_id = ANY (v_parts) AND o.group_name = p_group AND (b.kind = 'ordered' OR NOT q.unordered));
            v_replayed := ARRAY(SELECT r FROM replayed_ids r WHERE r.partition_id = ANY (v_parts) AND r.group_name = p_group AND (b.kind = 'ordered' OR NOT q.unordered));
            v_skips := ARRAY(SELECT k FROM group_skips k WHERE k.partition_id = ANY (v_parts) AND k.group_name = p_group);
            UPDATE subscriptions x SET kind = CASE WHEN x.kind = 'share' THEN x.kind WHEN q.unordered THEN 'unordered' ELSE 'ordered' END,
                                       key_order = q.key_order, own_order = false,
                                       protocol = CASE x.protocol WHEN 'none' THEN 'none' ELSE 'http' END
             WHERE x.queue_id = p_queue AND x.group_name = p_group;
            v_begun := CASE b.kind WHEN 'ordered' THEN cursors_to_locks(p_queue, p_group, v_parts) ELSE ranges_to_retries(p_group, v_parts) END;
            IF NOT q.unordered THEN
                v_verdict := CASE WHEN v_begun <> '{}' THEN 'unfinished' END;
                PERFORM locks_to_cursors(p_group, v_parts) WHERE v_verdict IS NULL;
            ELSIF q.key_order AND EXISTS (
                SELECT r.partition_id, r.record_offset FROM share_retries r WHERE r.partition_id = ANY (v_begun) AND r.group_name = p_group
                EXCEPT SELECT u.* FROM unnest(p_partitions, p_offsets) u WHERE p_epoch = (SELECT c.epoch FROM cluster c))
            THEN
                v_jobs := ARRAY(SELECT ARRAY[r.partition_id, r.record_offset] FROM share_retries r
                                 WHERE r.partition_id = ANY (v_begun) AND r.group_name = p_group ORDER BY 1);
                v_verdict := 'keys';
            ELSE
                PERFORM retries_rekey(p_group, v_begun, p_partitions, p_offsets, CASE WHEN q.key_order THEN p_keys END);
            END IF;
            IF v_verdict IS NOT NULL THEN
                RAISE SQLSTATE 'QG002';
            END IF;
            INSERT INTO job_outcomes SELECT o.* FROM unnest(v_outcomes) o ON CONFLICT DO NOTHING;
            INSERT INTO replayed_ids SELECT r.* FROM unnest(v_replayed) r ON CONFLICT DO NOTHING;
            PERFORM skips_add(v_skips, v_parts);
        EXCEPTION WHEN SQLSTATE 'QG002' THEN
            NULL;  -- the exception has rolled back the block
        END;
    END IF;
    v_pause := COALESCE(NULLIF(b.paused_at, 'infinity'), CASE WHEN p_pause AND v_verdict IN ('leased', 'keys') THEN timestamptz 'infinity' END);
    UPDATE subscriptions x SET paused_at = v_pause WHERE x.queue_id = p_queue AND x.group_name = p_group AND v_pause IS DISTINCT FROM b.paused_at;
    v_result := jsonb_build_object('verdict', COALESCE(v_verdict, 'converted'), 'jobs', v_jobs);
    PERFORM call_end(p_call, v_result);
    RETURN v_result;
END
$$;
