-- unordered_release undoes an unordered group's lease whose messages were not sent, except in the partitions p_keep. The messages
-- become available, and the delivery does not count; see share_undo. It returns a row for each grant undone, and is idempotent.
--
-- Locks: the advisory locks of the lease's calls, then those of share_lock, each by ascending
-- partition. Indexes: the primary keys.
CREATE FUNCTION unordered_release(p_lease uuid, p_keep bigint[]) RETURNS TABLE (group_name text, partition_id bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_no_session CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_grants jsonb;
    v_stored boolean;
    g        record;
BEGIN
    SELECT l.group_name, l.grants INTO group_name, v_grants FROM leases l WHERE l.id = p_lease;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    SELECT bool_and(call_begin(e.call) IS NOT NULL) INTO v_stored FROM (SELECT x.call FROM lease_grants(v_grants) x ORDER BY x.partition_id, x.call) e;
    IF v_stored IS NOT TRUE THEN  -- the lease has outlived the results of its calls
        RETURN QUERY SELECT * FROM unordered_release_held(CASE WHEN p_keep IS NULL THEN p_lease END);
        RETURN;
    END IF;
    FOR g IN SELECT x.* FROM lease_grants(v_grants) x ORDER BY x.partition_id, x.call LOOP
        partition_id := g.partition_id;
        CONTINUE WHEN partition_id = ANY (p_keep);
        IF share_undo(g.call, g.want, partition_id, group_name, p_lease::text, c_no_session) THEN
            RETURN NEXT;
        END IF;
    END LOOP;
END
$$;
