-- checkpoint_dead_rows_max returns how many deleted rows a checkpoint leaves in the way of its scans, beyond one for each row that would have to move.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION checkpoint_dead_rows_max() RETURNS integer
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT 200
$$;
