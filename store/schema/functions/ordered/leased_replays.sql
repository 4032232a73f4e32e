-- leased_replays returns the replays of a partition that a lease has delivered, and for which it has sent no ack.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: cursor_replays_leased.
CREATE FUNCTION leased_replays(p_lease uuid, p_partition bigint) RETURNS SETOF cursor_replays
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.* FROM (SELECT x.* FROM cursor_replays x WHERE x.lease_id = p_lease OFFSET 0) r WHERE r.partition_id = p_partition
$$;
