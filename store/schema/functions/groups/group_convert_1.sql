-- group_convert_1 gives an HTTP group the order that its queue's options name, and keeps its progress. "verdict" is
-- converted, unchanged, or the reason why nothing has changed:
--   unknown     the group has no subscription
--   kafka       it is a share group, or Kafka consumers use it or may be about to
--   leased      a worker holds a job
--   large       it has state in more than p_rows partitions, or more than p_rows begun jobs
--   unfinished  it has begun jobs, which a cursor cannot represent
--   keys        order by key needs the key of each begun job. "jobs" lists all as [partition, offset]
-- The arrays hold the hashes of those keys, or 0 for none, as the broker has read them in database epoch p_epoch.
--
-- Locks: the group, the call, the subscription, share_partitions and cursors by partition, then dead_segments.
-- Indexes: share_partitions_queue, cursors_group, transaction_offsets_group and the primary keys.
CREATE FUNCTION group_convert_1(
    p_call uuid, p_queue bigint, p_group text, p_slot integer, p_id bytea, p_rows integer,
    p_epoch integer, p_partitions bigint[], p_offsets bigint[], p_keys bigint[]
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_default_group CONSTANT text := chr(1);
    v_result  jsonb;
    v_verdict text;
    v_parts   bigint[];
    v_begun   bigint[];  -- the partitions with rows in share_retries
    v_jobs    bigint[];
    b         subscriptions;
    q         record;
BEGIN
    PERFORM group_lock_1(p_group, true);
    v_result := call_begin_1(p_call);
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    SELECT x.* INTO b FROM subscriptions x WHERE x.queue_id = p_queue AND x.group_name = p_group FOR UPDATE;
    SELECT x.fixed, x.unordered, x.key_order INTO q FROM queues x WHERE x.id = p_queue AND x.deleted_at IS NULL;
    v_verdict := CASE
        WHEN b.kind IS NULL OR q.fixed IS NULL THEN 'unknown'
        WHEN b.kind = 'share' THEN 'kafka'
        WHEN (b.kind = 'unordered', b.key_order) = (q.unordered, q.key_order) THEN 'unchanged'
        WHEN b.kind = 'ordered' AND p_group <> c_default_group
             AND (b.protocol = 'kafka' OR b.protocol = 'none' AND q.fixed OR group_members_1(p_slot, p_id) > 0 OR EXISTS (
                     SELECT FROM transaction_offsets o
                      WHERE o.group_name = p_group AND p_queue = (SELECT p.queue_id FROM log_partitions p WHERE p.id = o.partition_id))) THEN 'kafka' END;
    IF v_verdict IS NULL THEN
        v_parts := ARRAY(SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = p_queue AND x.group_name = p_group
                          ORDER BY x.partition_id LIMIT p_rows + 1 FOR UPDATE)
                || ARRAY(SELECT c.partition_id FROM cursors c
                          WHERE c.group_name = p_group AND p_queue = (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id)
                          ORDER BY c.partition_id LIMIT p_rows + 1 FOR UPDATE);
        v_verdict := CASE
            WHEN cardinality(v_parts) > p_rows
                 OR (SELECT sum(s.unfinished + s.retries) FROM share_progress s WHERE s.partition_id = ANY (v_parts) AND s.group_name = p_group) > p_rows THEN 'large'
            WHEN share_locked_1(p_group, v_parts)
                 OR EXISTS (SELECT FROM cursors c WHERE c.partition_id = ANY (v_parts) AND c.group_name = p_group AND c.lease_until > clock_timestamp()) THEN 'leased' END;
    END IF;
    IF v_verdict IS NULL THEN
        BEGIN
            UPDATE subscriptions x SET kind = CASE WHEN q.unordered THEN 'unordered' ELSE 'ordered' END, key_order = q.key_order, protocol = 'http'
             WHERE x.queue_id = p_queue AND x.group_name = p_group;
            v_begun := CASE b.kind WHEN 'ordered' THEN cursors_to_locks_1(p_queue, p_group, v_parts) ELSE ranges_to_retries_1(p_group, v_parts) END;
            IF NOT q.unordered THEN
                v_verdict := CASE WHEN v_begun <> '{}' THEN 'unfinished' END;
                PERFORM locks_to_cursors_1(p_group, v_parts) WHERE v_verdict IS NULL;
            ELSIF q.key_order AND EXISTS (
                SELECT r.partition_id, r.record_offset FROM share_retries r WHERE r.partition_id = ANY (v_begun) AND r.group_name = p_group
                EXCEPT SELECT u.* FROM unnest(p_partitions, p_offsets) u WHERE p_epoch = (SELECT c.epoch FROM cluster c))
            THEN
                v_jobs := ARRAY(SELECT ARRAY[r.partition_id, r.record_offset] FROM share_retries r
                                 WHERE r.partition_id = ANY (v_begun) AND r.group_name = p_group ORDER BY 1 LIMIT p_rows + 1);
                v_verdict := CASE WHEN array_length(v_jobs, 1) > p_rows THEN 'large' ELSE 'keys' END;
            ELSE
                PERFORM retries_rekey_1(p_group, v_begun, p_partitions, p_offsets, CASE WHEN q.key_order THEN p_keys END);
            END IF;
            IF v_verdict IS NOT NULL THEN
                RAISE SQLSTATE 'QG002';
            END IF;
        EXCEPTION WHEN SQLSTATE 'QG002' THEN
            NULL;  -- this has undone the block
        END;
    END IF;
    v_result := jsonb_build_object('verdict', COALESCE(v_verdict, 'converted'), 'jobs', v_jobs);
    PERFORM call_end_1(p_call, v_result);
    RETURN v_result;
END
$$;
