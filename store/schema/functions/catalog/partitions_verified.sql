-- partitions_verified applies partition_verified to each element of its arrays, and returns one row with the ids in
-- the same order. A null id stays null.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION partitions_verified(p_ids bigint[], p_topics uuid[], p_names text[]) RETURNS TABLE (ids bigint[])
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT ARRAY(SELECT v.id FROM unnest(p_ids) WITH ORDINALITY u(id, i), partition_verified(u.id, p_topics[u.i], p_names[u.i]) v ORDER BY u.i)
$$;
