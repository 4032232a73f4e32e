-- skips_of_seek returns what a group skips if it is moved to p_offsets: a new start in the queues where it has not consumed, and
-- elsewhere the unfinished jobs that it passes. Call it before the move, and give the result to skips_add afterwards.
--
-- Locks: none. Indexes: those of group_has_consumed.
CREATE FUNCTION skips_of_seek(p_group text, p_partitions bigint[], p_offsets bigint[]) RETURNS group_skips[]
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN ARRAY(
        WITH moves AS MATERIALIZED (
            SELECT DISTINCT ON (u.id) u.id, p.queue_id, p.start_offset,
                   LEAST(u.target, COALESCE((SELECT x.end_offset + 1 FROM log_txns x WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1), 0)) AS target
              FROM unnest(p_partitions, p_offsets) WITH ORDINALITY u(id, target, i)
             CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
             ORDER BY u.id, u.i DESC
        ), consumed AS MATERIALIZED (
            SELECT m.queue_id FROM moves m GROUP BY m.queue_id HAVING group_has_consumed(m.queue_id, p_group, array_agg(m.id))
        )
        SELECT ROW(p_group, m.id, m.target, '{}', true)::group_skips FROM moves m WHERE m.queue_id NOT IN (SELECT c.queue_id FROM consumed c)
         UNION ALL
        SELECT ROW(p_group, m.id, NULL, o.passed, false)::group_skips FROM moves m
         CROSS JOIN LATERAL (SELECT unfinished_offsets(m.id, p_group, (SELECT b.created_at FROM subscriptions b WHERE b.queue_id = m.queue_id AND b.group_name = p_group),
                                                       m.start_offset, m.target) AS passed
                              WHERE m.target > m.start_offset AND m.queue_id IN (SELECT c.queue_id FROM consumed c) OFFSET 0) o
         WHERE NOT isempty(o.passed));
END
$$;
