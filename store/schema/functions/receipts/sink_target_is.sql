-- sink_target_is reports whether a row stands for a table or function. An OID counts only in the database that it was stored in.
-- In any other, the name decides.
--
-- Locks: none.
CREATE FUNCTION sink_target_is(p_row sink_targets, p_home text, p_kind text, p_oid oid, p_name text) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN p_row.kind = p_kind AND CASE WHEN p_row.home = p_home THEN p_row.target_oid = p_oid ELSE p_row.name = p_name END;
END
$$;
