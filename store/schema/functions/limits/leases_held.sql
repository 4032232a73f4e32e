-- leases_held returns one row: how many messages a group has leased in p_partitions at p_now, and the partitions that have any.
-- In the partitions p_unsure, expired leases count too.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: cursor_replays_leased and the primary keys.
CREATE FUNCTION leases_held(p_group text, p_partitions bigint[], p_unsure bigint[], p_now timestamptz) RETURNS TABLE (leased bigint, partitions bigint[])
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE(sum(n.leased), 0)::bigint, array_agg(u.id)
      FROM unnest(p_partitions) u(id)
     CROSS JOIN LATERAL (
           SELECT COALESCE((SELECT CASE WHEN c.lease_end < 0 THEN (SELECT count(*) FROM leased_replays(c.lease_id, u.id))
                                        ELSE c.lease_end - c.next_offset + 1 - (SELECT count(*) FROM unnest(c.acked) a WHERE a <= c.lease_end) END
                              FROM cursors c
                             WHERE c.partition_id = u.id AND c.group_name = p_group AND (c.lease_until > p_now OR u.id = ANY (p_unsure))),
                           (SELECT sum(r.last_offset - r.first_offset + 1) FROM acquired_ranges(u.id, p_group) r
                             WHERE r.due_at > p_now OR u.id = ANY (p_unsure))) AS leased OFFSET 0) n
     WHERE n.leased > 0
$$;
