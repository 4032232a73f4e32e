-- groups_seen records that groups have, or just had, members: it sets their seen_at to the database's current time.
-- It also deletes up to p_rows rows of group_activity whose groups have no cursor and were not seen for p_forget_ms,
-- and as many rows of repeated_commits that are that old. p_forget_ms must not be less than the retention of offsets.
--
-- Locks: group_activity by group name, then the expired rows, skipped if locked. Indexes: group_activity_pkey, cursors_group,
-- repeated_commits_pkey.
CREATE FUNCTION groups_seen(p_group text[], p_forget_ms bigint, p_rows integer) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
BEGIN
    INSERT INTO group_activity AS a (group_name, seen_at)
    SELECT DISTINCT u.name COLLATE "C", v_now FROM unnest(p_group) u(name) ORDER BY 1
    ON CONFLICT (group_name) DO UPDATE SET seen_at = EXCLUDED.seen_at;
    DELETE FROM group_activity a WHERE a.group_name = ANY (ARRAY(
        SELECT x.group_name FROM group_activity x
         WHERE x.seen_at < v_now - p_forget_ms * interval '1 millisecond'
           AND NOT EXISTS (SELECT FROM cursors c WHERE c.group_name = x.group_name)
         ORDER BY x.group_name LIMIT p_rows FOR UPDATE SKIP LOCKED));
    DELETE FROM repeated_commits r WHERE r.commit_set = ANY (ARRAY(
        SELECT x.commit_set FROM repeated_commits x WHERE x.repeated_at < v_now - p_forget_ms * interval '1 millisecond'
         ORDER BY x.commit_set LIMIT p_rows FOR UPDATE SKIP LOCKED));
END
$$;
