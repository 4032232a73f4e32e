-- basis_version returns a row with the kind of a group's subscription, and the version on which checkpoints and the
-- counts of blocks are based. That changes when the group is subscribed anew or its start is moved. A row from before
-- schema 51 keeps its xmin as its version.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: subscriptions_pkey.
CREATE FUNCTION basis_version(p_queue bigint, p_group text) RETURNS TABLE (version xid, kind text)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE(b.version, b.xmin), b.kind FROM subscriptions b WHERE b.queue_id = p_queue AND b.group_name = p_group COLLATE "C" LIMIT 1
$$;
