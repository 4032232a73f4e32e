-- share_finish is the set-based fast path of unordered_ack. Each ack completes the offsets p_first to p_last. It is applied if
-- they are exactly one range that its lease holds, and not a replay. Any other ack changes nothing, and is left to unordered_ack.
-- It returns the indexes (from 1) of the applied acks, and the number of records finished.
--
-- Locks: the caller holds that of share_lock. Index: share_ranges_pkey.
CREATE FUNCTION share_finish(
    s share_progress, p_lease uuid[], p_first bigint[], p_last bigint[], OUT applied integer[], OUT records bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    WITH finished AS (
        DELETE FROM share_ranges r
         USING generate_subscripts(p_lease, 1) i
         CROSS JOIN LATERAL (SELECT x.ctid FROM share_ranges x
                              WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset = p_last[i] LIMIT 1) held
         WHERE r.ctid = held.ctid AND r.first_offset = p_first[i] AND r.state = 'acquired' AND r.member = p_lease[i]::text AND r.due_at > v_now
           AND r.dead_segment IS NULL
        RETURNING i
    )
    SELECT array_agg(i), COALESCE(sum(p_last[i] - p_first[i] + 1), 0) INTO applied, records FROM finished;
END
$$;
