-- replay_admit decides which dead letters may be replayed in a queue that deduplicates ids until their jobs are completed.
-- A group there may have only one unfinished job with an id. So it refuses a letter if the group has another, or gets one from an
-- older letter of this call. The result has that job's partition name and offset under the id of each refused letter.
--
-- It enters the other letters' jobs in replayed_ids, where later pushes and replays of their ids find them, and deletes the entries of
-- those ids' finished replays. The parameters are those of replay_conflicts.
--
-- Locks: the ids' rows of dedup_index in key order, then rows of replayed_ids. The caller holds the ids' advisory locks and the
-- partitions, so no push or replay of the ids runs until its commit. Indexes: replayed_ids_hash and the primary keys.
CREATE FUNCTION replay_admit(b subscriptions, p_letters bigint[], p_hashes uuid[], p_searched bigint[], p_copies jsonb) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_refused jsonb;
    q         queues;
BEGIN
    SELECT x.* INTO q FROM queues x WHERE x.id = b.queue_id;
    INSERT INTO dedup_index AS x (queue_id, hash, partition_id, record_offset, stored_at)
    SELECT DISTINCT ON (u.hash) q.id, u.hash, l.partition_id, l.record_offset, clock_timestamp() FROM unnest(p_letters, p_hashes) u(id, hash)
     CROSS JOIN LATERAL (SELECT y.* FROM dead_letters y WHERE y.id = u.id LIMIT 1) l WHERE q.dedup_queue_wide ORDER BY u.hash, u.id
        ON CONFLICT (queue_id, hash) DO UPDATE SET stored_at = x.stored_at WHERE false;  -- only lock it

    WITH conflicts AS (
        SELECT c.* FROM replay_conflicts(b, q.dedup_queue_wide, p_letters, p_hashes, p_searched, p_copies) c
         WHERE q.dedup_until_completed AND q.dedup_window_seconds > 0 AND b.protocol <> 'kafka'
    ), repeats AS (
        SELECT u.id, first_value(l.partition_id) OVER w AS partition_id, first_value(l.record_offset) OVER w AS record_offset, row_number() OVER w AS n
          FROM unnest(p_letters, p_hashes) u(id, hash) CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l
         WHERE u.id NOT IN (SELECT c.letter FROM conflicts c) AND b.protocol <> 'kafka'
        WINDOW w AS (PARTITION BY u.hash, CASE WHEN NOT q.dedup_queue_wide THEN l.partition_id END ORDER BY u.id)
    )
    SELECT COALESCE(jsonb_object_agg(j.letter, jsonb_build_object(
               'partition', (SELECT p.name FROM log_partitions p WHERE p.id = j.partition_id), 'offset', j.record_offset)), '{}')
      INTO v_refused FROM (SELECT c.* FROM conflicts c UNION ALL SELECT r.id, r.partition_id, r.record_offset FROM repeats r WHERE r.n > 1) j;

    DELETE FROM replayed_ids r WHERE r.ctid = ANY (ARRAY(
        SELECT f.ctid FROM unnest(p_letters, p_hashes) u(id, hash)
         CROSS JOIN LATERAL (SELECT y.partition_id FROM dead_letters y WHERE y.id = u.id AND NOT v_refused ? u.id::text LIMIT 1) l
         CROSS JOIN LATERAL (
               SELECT x.ctid FROM replayed_ids x
                WHERE x.hash = u.hash
                  AND CASE WHEN x.partition_id = l.partition_id OR q.dedup_queue_wide AND (SELECT p.queue_id FROM log_partitions p WHERE p.id = x.partition_id) = q.id
                           THEN NOT job_unfinished(x.partition_id, x.group_name, x.record_offset) END
                  FOR UPDATE SKIP LOCKED) f));
    INSERT INTO replayed_ids (partition_id, group_name, record_offset, hash)
    SELECT l.partition_id, l.group_name, l.record_offset, u.hash FROM unnest(p_letters, p_hashes) u(id, hash)
     CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l WHERE NOT v_refused ? u.id::text
        ON CONFLICT DO NOTHING;
    RETURN v_refused;
END
$$;
