-- last_commit returns the time of a cursor's last commit, which may have left the cursor unchanged. The parameters are its columns.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: repeated_commits_pkey.
CREATE FUNCTION last_commit(p_committed_at timestamptz, p_commit_set bigint) RETURNS TABLE (committed_at timestamptz)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_commit_set IS NULL THEN p_committed_at
                ELSE GREATEST(p_committed_at, (SELECT r.repeated_at FROM repeated_commits r WHERE r.commit_set = p_commit_set)) END
$$;
