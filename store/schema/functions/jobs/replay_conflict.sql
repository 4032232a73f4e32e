-- replay_conflict returns one other job that has a dead letter's id p_hash and that the letter's group has yet to finish, if the
-- queue has dedup_until_completed. That job is an earlier replay or another message, in the scope of the
-- queue's deduplication. p_copies has the id's offsets below p_searched in the letter's partition.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot.
-- Indexes: replayed_ids_hash, those of probe and the primary keys.
CREATE FUNCTION replay_conflict(p_letter bigint, p_hash uuid, p_copies bigint[], p_searched bigint)
RETURNS TABLE (partition_name text, record_offset bigint)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    SELECT p.name, c.record_offset
      FROM (SELECT x.* FROM dead_letters x WHERE x.id = p_letter LIMIT 1) l
     CROSS JOIN LATERAL (SELECT x.dedup_queue_wide AS wide FROM queues x
                          WHERE x.id = l.queue_id AND x.dedup_until_completed AND x.dedup_window_seconds > 0
                            AND (SELECT b.protocol <> 'kafka' FROM subscriptions b WHERE b.queue_id = x.id AND b.group_name = l.group_name) LIMIT 1) q
     CROSS JOIN LATERAL (
           SELECT x.partition_id, x.record_offset FROM replayed_ids x
            WHERE x.hash = p_hash AND x.group_name = l.group_name AND (q.wide OR x.partition_id = l.partition_id)
            UNION ALL
           SELECT f.partition_id, f.record_offset FROM dedup_lookup(ARRAY[l.queue_id], ARRAY[p_hash], statement_timestamp()) f WHERE q.wide
            UNION ALL
           SELECT l.partition_id, unnest(p_copies)
            UNION ALL
           SELECT l.partition_id, h.off FROM probe(l.partition_id, p_searched - 1, 0, '-infinity', '-infinity', ARRAY[p_hash], 1, NULL, NULL, NULL, NULL) h) c
     CROSS JOIN LATERAL (SELECT x.name FROM log_partitions x WHERE x.id = c.partition_id AND x.queue_id = l.queue_id LIMIT 1) p
     WHERE (c.partition_id, c.record_offset) <> (l.partition_id, l.record_offset) AND job_unfinished(c.partition_id, l.group_name, c.record_offset)
       AND record_holder(c.partition_id, c.record_offset, NULL) IS DISTINCT FROM -1
     LIMIT 1;
END
$$;
