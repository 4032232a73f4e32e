-- seek_effects returns a row for each of p_partitions, in that order, with the effect of moving a group to p_offsets.
--   skipped  the unfinished offsets that the group would pass, including those of its replays
--   gone     the seek is to the time p_time, and the log no longer reaches back to it
--
-- A deleted message leaves its time in log_txns, for the dedup window or the completed retention. After that, only this
-- limit on its time is known. So gone may also be true for an earlier p_time if no message from that time on was deleted.
--
-- Locks: none. Indexes: dead_letters_pending and the primary keys.
CREATE FUNCTION seek_effects(p_group text, p_partitions bigint[], p_offsets bigint[], p_time timestamptz) RETURNS TABLE (skipped bigint, gone boolean)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    SELECT CASE WHEN u.target > p.start_offset THEN (
                SELECT COALESCE(sum(upper(r) - lower(r)), 0)::bigint
                  FROM unnest(unfinished_offsets(u.id, p_group, (SELECT b.created_at FROM subscriptions b WHERE b.queue_id = p.queue_id AND b.group_name = p_group),
                                                 p.start_offset, u.target)) r) ELSE 0 END
           + (SELECT count(*) FROM dead_letters l
               WHERE l.replay = 'pending' AND l.partition_id = u.id AND l.group_name = p_group AND l.record_offset < u.target),
           CASE WHEN p_time IS NOT NULL AND u.target <= p.start_offset AND p.start_offset > 0 THEN p_time <= COALESCE(
                (SELECT CASE WHEN t.base_offset < p.start_offset THEN t.created_at END FROM log_txns t
                  WHERE t.partition_id = u.id AND t.end_offset >= p.start_offset - 1 ORDER BY t.end_offset LIMIT 1),
                (SELECT now() - make_interval(secs => GREATEST(q.dedup_window_seconds, q.completed_retention_seconds)) FROM queues q WHERE q.id = p.queue_id))
           END IS TRUE
      FROM unnest(p_partitions, p_offsets) WITH ORDINALITY u(id, target, i)
      LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
     ORDER BY u.i;
END
$$;
