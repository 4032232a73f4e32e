-- held_or_expired returns, by queue and group, the number of held jobs, and that of unfinished jobs that retention has deleted
-- in the last hour.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: those of held_jobs, and expired_jobs_pkey.
CREATE FUNCTION held_or_expired() RETURNS TABLE (queue_id bigint, group_name text, held bigint, expired bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT u.queue_id, u.group_name, sum(u.held)::bigint, sum(u.expired)::bigint
      FROM (SELECT j.queue_id, j.group_name COLLATE "C", 1 AS held, 0 AS expired FROM held_jobs() j WHERE j.stored
             UNION ALL
            SELECT e.queue_id, e.group_name, 0, e.jobs FROM expired_jobs e WHERE e.minute >= now() - interval '1 hour') u
     GROUP BY u.queue_id, u.group_name
$$;
