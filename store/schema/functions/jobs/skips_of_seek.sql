-- skips_of_seek returns the unfinished jobs that a group passes if it is moved to p_offsets. Call it before the move, and
-- give the result to skips_add afterwards. With p_starts, the group has yet to consume, so the move sets its start.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION skips_of_seek(p_group text, p_partitions bigint[], p_offsets bigint[], p_starts boolean) RETURNS group_skips[]
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN ARRAY(
        SELECT ROW(p_group, u.id, CASE WHEN p_starts THEN t.target END, CASE WHEN p_starts THEN '{}' ELSE o.passed END)::group_skips
          FROM (SELECT DISTINCT ON (x.id) x.* FROM unnest(p_partitions, p_offsets) WITH ORDINALITY x(id, target, i) ORDER BY x.id, x.i DESC) u
         CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT GREATEST(p.start_offset, LEAST(u.target, x.end_offset + 1)) AS target FROM log_txns x
                              WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t
         CROSS JOIN LATERAL (SELECT unfinished_offsets(u.id, p_group, (SELECT b.created_at FROM subscriptions b WHERE b.queue_id = p.queue_id AND b.group_name = p_group),
                                                       p.start_offset, t.target) AS passed OFFSET 0) o
         WHERE NOT isempty(o.passed) OR p_starts AND t.target > 0);
END
$$;
