-- share_finish_scattered is the fast path of unordered_ack under order by key, where a batch has many ranges. Each ack completes
-- the offsets p_first to p_last, which must be whole ranges that its lease holds, and no replays. The acks of one lease are applied
-- together or not at all. It returns the indexes (from 1) of the applied acks, and the number of records finished.
--
-- Locks: the caller holds that of share_lock. Index: share_ranges_pkey.
CREATE FUNCTION share_finish_scattered(
    s share_progress, p_lease uuid[], p_first bigint[], p_last bigint[], OUT applied integer[], OUT records bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    WITH held AS (
        SELECT array_agg(DISTINCT u.i::integer) AS acks, array_agg(r.ctid) AS ranges
          FROM unnest(p_lease, p_first, p_last) WITH ORDINALITY u(lease, first, last, i)
          LEFT JOIN LATERAL (SELECT x.ctid, x.first_offset, x.last_offset FROM share_ranges x
                              WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset BETWEEN u.first AND u.last
                                AND x.first_offset >= u.first AND x.state = 'acquired' AND x.member = u.lease::text AND x.due_at > v_now
                                AND x.dead_segment IS NULL OFFSET 0) r ON true
         GROUP BY u.lease
        HAVING count(r.ctid) = count(*) AND range_agg(int8range(r.first_offset, r.last_offset + 1)) = range_agg(int8range(u.first, u.last + 1))
    ), finished AS (
        DELETE FROM share_ranges r WHERE r.ctid = ANY (ARRAY(SELECT unnest(h.ranges) FROM held h)) RETURNING r.last_offset - r.first_offset + 1 AS n
    )
    SELECT NULLIF(ARRAY(SELECT unnest(h.acks) FROM held h), '{}'), COALESCE(sum(f.n), 0) INTO applied, records FROM finished f;
END
$$;
