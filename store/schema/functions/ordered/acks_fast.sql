-- acks_fast is the set-based fast path of ack. Each ack completes the offsets p_first to
-- p_last. It is applied if its lease is live and holds them, it starts at the cursor, and the cursor
-- has no failures, replays or acks out of order. It then leaves the same row as ack_apply would. Any other
-- ack changes nothing, and is left to ack_apply.
--
-- The result lists [index from 1, 1 if the lease is still live] for each applied ack. A retry with the
-- same p_call returns the result of the first attempt.
--
-- Like append_one, it sets no search_path.
--
-- Locks: the call's advisory lock; cursors, skipped if locked. A cursor that changed after the
-- snapshot has a new ctid, which the UPDATE cannot see. Indexes: calls_pkey, cursors_pkey.
CREATE FUNCTION acks_fast(
    p_call uuid, p_group text[], p_partition bigint[], p_lease uuid[], p_first bigint[], p_last bigint[]
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_result jsonb := call_begin(p_call);
    v_now    CONSTANT timestamptz := clock_timestamp();
BEGIN
    IF v_result IS NOT NULL THEN
        PERFORM standby_wait();
        RETURN v_result;
    END IF;
    WITH applied AS (
        UPDATE cursors c
           SET next_offset = p_last[i] + 1, committed = NULL, kafka = false, committed_at = v_now, delivery_as_of = v_now,
               lease_id = CASE WHEN p_last[i] < c.lease_end THEN c.lease_id END,
               lease_end = CASE WHEN p_last[i] < c.lease_end THEN c.lease_end END,
               lease_until = CASE WHEN p_last[i] < c.lease_end THEN c.lease_until END,
               expired_to = CASE WHEN c.expired_to = '{}' THEN c.expired_to ELSE ARRAY(SELECT o FROM unnest(c.expired_to) o WHERE o > p_last[i]) END
          FROM generate_subscripts(p_partition, 1) i
         CROSS JOIN LATERAL (
               SELECT x.ctid FROM cursors x
                WHERE x.partition_id BETWEEN p_partition[i] AND p_partition[i] AND x.group_name = p_group[i]
                  AND x.lease_id = p_lease[i] AND x.lease_until > v_now AND x.next_offset = p_first[i] AND x.lease_end >= p_last[i]
                  AND x.acked = '{}' AND x.failing = 0 AND x.late_offsets = '{}' AND x.delivery_as_of = x.committed_at AND x.replay_from IS NULL
                ORDER BY x.partition_id DESC LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) locked  -- newest version first; see README.md
         WHERE c.ctid = locked.ctid
        RETURNING i, c.lease_id
    )
    INSERT INTO calls (id, answer)
    SELECT p_call, COALESCE(jsonb_agg(ARRAY[a.i, (a.lease_id IS NOT NULL)::integer]), '[]') FROM applied a
    RETURNING answer INTO v_result;
    RETURN v_result;
END
$$;
