-- leases_changing returns the partitions among p_partitions in which a group's state is locked by another
-- call. That call may have extended a lease which looks expired until it commits. In any other
-- partition, a later extension reads the clock after this call, and so finds such a lease expired too.
--
-- Locks: cursors and those of share_lock, skipped if locked. They are released before it returns,
-- so the caller may go on in any order. Indexes: the primary keys.
CREATE FUNCTION leases_changing(p_group text, p_partitions bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_locked bigint[];
BEGIN
    v_locked := ARRAY(
        SELECT u.id FROM unnest(p_partitions) u(id)
         WHERE COALESCE((SELECT true FROM cursors c WHERE c.partition_id = u.id AND c.group_name = p_group FOR NO KEY UPDATE SKIP LOCKED),
                        (SELECT true FROM share_partitions s WHERE s.partition_id = u.id AND s.group_name = p_group FOR UPDATE SKIP LOCKED)) IS NULL);
    RAISE SQLSTATE 'QL001';
EXCEPTION WHEN SQLSTATE 'QL001' THEN
    RETURN v_locked;
END
$$;
