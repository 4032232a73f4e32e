-- lease_grants gives names to the entries of leases.grants. Each has the grants of one want (from 0) of a share_apply call.
--
-- Locks: none.
CREATE FUNCTION lease_grants(p_entries jsonb) RETURNS TABLE (partition_id bigint, call uuid, want integer, reset_id uuid, grants jsonb)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (e -> 0)::bigint, (e ->> 1)::uuid, (e -> 2)::integer, (e ->> 3)::uuid, e -> 4 FROM jsonb_array_elements(p_entries) e
$$;
