-- lease_release_held releases the cursors that an unsent lease still holds, and returns them. Their messages can be claimed at
-- once, and the delivery does not count. lease_release uses it for a row of leases whose counted_to is null.
--
-- Locks: the lease's advisory lock, to wait for a claim in flight; then cursors in
-- ascending partition. Indexes: leases_pkey, cursors_pkey.
CREATE FUNCTION lease_release_held(p_lease uuid) RETURNS TABLE (group_name text, partition_id bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_lease leases;
    v_part  bigint;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_lease::text, 0));
    SELECT l.* INTO v_lease FROM leases l WHERE l.id = p_lease;
    FOREACH v_part IN ARRAY COALESCE(v_lease.partitions, '{}') LOOP
        PERFORM FROM cursors c WHERE c.partition_id = v_part AND c.group_name = v_lease.group_name FOR NO KEY UPDATE;
        UPDATE cursors c
           SET lease_id = NULL, lease_end = NULL, lease_until = NULL, isolated_offset = NULL,
               delivered_times = ARRAY(SELECT GREATEST(d.times - (d.upto = c.lease_end)::integer, 0)
                                         FROM unnest(c.delivered_to, c.delivered_times) d(upto, times) ORDER BY d.upto)
         WHERE c.partition_id = v_part AND c.group_name = v_lease.group_name AND c.lease_id = p_lease;
        IF FOUND THEN
            group_name := v_lease.group_name;
            partition_id := v_part;
            RETURN NEXT;
        END IF;
    END LOOP;
END
$$;
