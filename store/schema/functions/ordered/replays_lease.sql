-- replays_lease is cursor_lease for the replays up to p_last. The lease holds no offset of the log, so its lease_end is -1.
--
-- Locks: the caller holds the cursor's. Indexes: the primary keys.
CREATE FUNCTION replays_lease(c cursors, p_last bigint, p_lease uuid, p_until timestamptz, p_isolated boolean, p_counts boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE cursor_replays r
       SET lease_id = p_lease, late = false, deliveries = r.deliveries + p_counts::integer, last_delivery = p_isolated AND p_counts,
           expired_leases = r.expired_leases + (r.lease_id IS NOT NULL AND NOT r.late)::integer
     WHERE r.partition_id = c.partition_id AND r.group_name = c.group_name AND r.record_offset BETWEEN c.replay_from AND p_last;
    UPDATE cursors x
       SET committed = NULL, kafka = false, lease_id = p_lease, lease_end = -1, lease_until = p_until,
           expired_to = CASE WHEN x.lease_end >= x.next_offset THEN x.expired_to || x.lease_end ELSE x.expired_to END
     WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name;
END
$$;
