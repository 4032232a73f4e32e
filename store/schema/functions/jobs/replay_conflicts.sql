-- replay_conflicts returns, for each of a group's dead letters, one other job that has the letter's id and that the group has yet to
-- finish. That job is an earlier replay or another message, in the letter's partition or with p_wide in the whole queue.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot.
-- Indexes: replayed_ids_hash, those of probe and the primary keys.
CREATE FUNCTION replay_conflicts(
    b          subscriptions,
    p_wide     boolean,
    p_letters  bigint[],  -- an element that is null is left out
    p_hashes   uuid[],    -- of each letter's message id
    p_searched bigint[],  -- the offset below which the broker has searched each letter's partition for the id; the rest is searched here
    p_copies   jsonb      -- what it has found: an array of {letter, offset}
) RETURNS TABLE (letter bigint, partition_id bigint, record_offset bigint)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    WITH letters AS (
        SELECT u.id, u.hash, u.searched, l.partition_id, l.record_offset FROM unnest(p_letters, p_hashes, p_searched) u(id, hash, searched)
         CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l
    ), others AS (
        SELECT l.id, r.partition_id, r.record_offset FROM letters l
         CROSS JOIN LATERAL (SELECT x.* FROM replayed_ids x WHERE x.hash = l.hash OFFSET 0) r
         WHERE r.group_name = b.group_name AND (p_wide OR r.partition_id = l.partition_id)
         UNION ALL
        -- Mostly the indexes know an id only as the letter's own job, which needs no costly lookup.
        SELECT w.ids[f.i], f.partition_id, f.record_offset
          FROM (SELECT array_agg(l.id) AS ids, array_agg(l.hash) AS hashes, array_agg(b.queue_id) AS queues FROM letters l
                 WHERE p_wide AND (SELECT true FROM (SELECT x.partition_id, x.record_offset FROM dedup_index x WHERE x.queue_id = b.queue_id AND x.hash = l.hash
                                                      UNION ALL
                                                     SELECT x.partition_id, x.record_offset FROM replayed_ids x WHERE x.hash = l.hash OFFSET 0) e
                                    WHERE (e.partition_id, e.record_offset) <> (l.partition_id, l.record_offset) LIMIT 1)
                HAVING count(*) > 0) w
         CROSS JOIN LATERAL dedup_lookup(w.queues, w.hashes, statement_timestamp()) f
         UNION ALL
        SELECT c.letter, NULL, c."offset" FROM jsonb_to_recordset(p_copies) c(letter bigint, "offset" bigint)
         UNION ALL
        SELECT l.id, l.partition_id, h.off
          FROM (SELECT x.partition_id, min(x.searched) AS searched, array_agg(DISTINCT x.hash) AS hashes FROM letters x GROUP BY x.partition_id
                HAVING min(x.searched) <= (SELECT t.end_offset FROM log_txns t WHERE t.partition_id = x.partition_id ORDER BY t.end_offset DESC LIMIT 1)) p
         CROSS JOIN LATERAL probe(p.partition_id, p.searched - 1, 0, '-infinity', '-infinity', p.hashes, 1, NULL, NULL, NULL, NULL) h
          JOIN letters l ON l.partition_id = p.partition_id AND l.hash = p.hashes[h.i]
    )
    SELECT DISTINCT ON (c.id) c.id, c.partition_id, c.record_offset
      FROM (SELECT l.id, COALESCE(o.partition_id, l.partition_id) AS partition_id, o.record_offset FROM others o JOIN letters l ON l.id = o.id
             WHERE (COALESCE(o.partition_id, l.partition_id), o.record_offset) <> (l.partition_id, l.record_offset) OFFSET 0) c
     WHERE (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id) = b.queue_id
       AND job_unfinished(c.partition_id, b.group_name, c.record_offset) AND record_holder(c.partition_id, c.record_offset, NULL) IS DISTINCT FROM -1
     ORDER BY c.id;
END
$$;
