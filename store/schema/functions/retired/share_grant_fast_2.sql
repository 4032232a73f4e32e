-- share_grant_fast_2 is the set-based fast path of share_grant_3 for an unordered group. The caller
-- has checked that nothing awaits redelivery, and that the offsets from next_offset to p_last are
-- proposed messages. It serves all wants in order and records their leases, with the same result
-- as share_apply_3's loop. If a limit or a last attempt affects any want, it does nothing and returns nulls.
--
-- Locks: the caller holds that of share_lock_1; then rows of leases. Indexes: the primary keys.
CREATE FUNCTION share_grant_fast_2(
    s share_progress, p_call uuid, p_wants jsonb, p_last bigint, p_batch_ends bigint[], p_batch_totals bigint[],
    OUT next_offset bigint, OUT grants jsonb
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    WITH wants AS (
        SELECT w.*, s.next_offset + (sum(w.records) OVER so_far)::bigint - w.records AS first,
               LEAST(s.next_offset + (sum(w.records) OVER so_far)::bigint - 1, p_last) AS last,
               v_now + w."lockMs" * interval '1 millisecond' AS until
          FROM ROWS FROM (jsonb_to_recordset(p_wants) AS (member uuid, session uuid, records integer, exact boolean, bytes bigint,
                          "lockMs" bigint, "locksMax" bigint, "deliveriesMax" integer, "deadLetter" boolean)) WITH ORDINALITY w
        WINDOW so_far AS (ORDER BY w.ordinality)
    ), plain AS (
        SELECT FROM wants w
        HAVING count(DISTINCT w.member) = count(*) AND bool_and(w.records > 0 AND w.exact AND (w.first > w.last
               OR w."deliveriesMax" <> 1 AND s.unfinished + w.last - s.next_offset < w."locksMax"
              AND p_batch_totals[width_bucket(w.last - 1, p_batch_ends) + 1]
                  - COALESCE(p_batch_totals[width_bucket(w.first - 1, p_batch_ends)], 0) <= w.bytes))
    ), range_rows AS (
        INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session,
                                  deliveries, failures, last_attempt, dead_letter, acked_deliveries)
        SELECT s.partition_id, s.group_name, w.first, w.last, 'acquired', w.until, w.member, w.session, 1, 0, false, w."deadLetter", 0
          FROM plain, wants w WHERE w.first <= w.last
    ), lease_rows AS (
        INSERT INTO leases AS l (id, group_name, partitions, lease_ms, until, grants)
        SELECT w.member, s.group_name, ARRAY[s.partition_id], w."lockMs", w.until,
               jsonb_build_array(jsonb_build_array(s.partition_id, p_call, w.ordinality - 1, s.reset_id, ARRAY[[w.first, w.last, 1, 0, 0, 0]]))
          FROM plain, wants w WHERE w.first <= w.last
        ON CONFLICT (id) DO UPDATE
           SET partitions = ARRAY(SELECT DISTINCT unnest(l.partitions || s.partition_id) ORDER BY 1), grants = l.grants || EXCLUDED.grants,
               lease_ms = GREATEST(l.lease_ms, EXCLUDED.lease_ms), until = GREATEST(l.until, EXCLUDED.until)
    )
    SELECT max(w.last) + 1, jsonb_agg(CASE WHEN w.first <= w.last THEN ARRAY[[w.first, w.last, 1, 0, 0, 0]] ELSE '{}' END ORDER BY w.ordinality)
      INTO next_offset, grants FROM plain, wants w;
END
$$;
