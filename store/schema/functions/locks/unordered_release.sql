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
    v_grants jsonb[];
    g        jsonb;
BEGIN
    SELECT l.group_name, ARRAY(SELECT jsonb_array_elements(l.grants) ORDER BY 1) INTO group_name, v_grants FROM leases l WHERE l.id = p_lease;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    PERFORM call_begin((u ->> 1)::uuid) FROM unnest(v_grants) u;
    IF EXISTS (SELECT FROM unnest(v_grants) u WHERE call_begin((u ->> 1)::uuid) IS NULL) OR v_grants = '{}' THEN
        -- The lease is from an older broker, or has outlived the results of its calls.
        RETURN QUERY SELECT * FROM unordered_release_held(CASE WHEN p_keep IS NULL THEN p_lease END);
        RETURN;
    END IF;
    FOREACH g IN ARRAY v_grants LOOP
        partition_id := (g -> 0)::bigint;
        CONTINUE WHEN partition_id = ANY (p_keep);
        IF share_undo((g ->> 1)::uuid, (g -> 2)::integer, partition_id, group_name, p_lease::text, c_no_session) THEN
            RETURN NEXT;
        END IF;
    END LOOP;
END
$$;
