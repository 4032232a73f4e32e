-- dead_letters_replay returns dead letters of one group and queue to that group, with their delivery and failure counts at zero.
-- The caller has checked that each letter's segment holds its record. The result is an array with an object for each of p_letters. Its status is:
--   replayed    also if it was replayed before
--   gone        the letter was deleted
--   unknown     the group was deleted
--   kafka       Kafka consumers read for the group, and they read only the log
--   unfinished  the group has yet to finish that offset, as after a seek
--   held        another unfinished job has the letter's id; the object then has that job's partition name and offset
-- See replay_conflicts for the last three parameters, which are null unless ids must be checked. A retry with the same p_call returns the
-- result of the first attempt.
--
-- Locks: the call's advisory lock; those of replay_lock; the letters in ascending id; with p_hashes, those of replay_admit.
-- Indexes: the primary keys.
CREATE FUNCTION dead_letters_replay(
    p_call uuid, p_letters bigint[],
    p_keys bigint[],  -- as in share_ranges.keys
    p_hashes uuid[], p_searched bigint[], p_copies jsonb
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_results   jsonb := call_begin(p_call);
    v_statuses  text[];  -- null for a letter that nothing has refused
    v_conflicts jsonb := '{}';
    v_refusal   text;
    v_letters   bigint[];
    v_keys      bigint[];
    b           subscriptions;
BEGIN
    IF v_results IS NOT NULL THEN
        RETURN v_results;
    END IF;
    b := (SELECT replay_lock(d.queue_id, d.group_name, array_agg(DISTINCT d.partition_id ORDER BY d.partition_id), p_hashes)
            FROM unnest(p_letters) u(id) CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) d GROUP BY d.queue_id, d.group_name);
    v_refusal := CASE WHEN b.kind IS NULL THEN 'unknown' WHEN b.kind = 'ordered' AND b.protocol = 'kafka' THEN 'kafka' END;
    PERFORM FROM (SELECT unnest(p_letters) ORDER BY 1) u(id)
      CROSS JOIN LATERAL (SELECT FROM dead_letters x WHERE x.id = u.id LIMIT 1 FOR NO KEY UPDATE) d WHERE v_refusal IS NULL;

    v_statuses := ARRAY(
        SELECT CASE WHEN l.id IS NULL THEN 'gone'
                    WHEN l.replay IS NOT NULL THEN 'replayed'
                    WHEN v_refusal IS NOT NULL THEN v_refusal
                    WHEN row_number() OVER (PARTITION BY l.partition_id, l.record_offset, l.replay ORDER BY u.i) > 1  -- a seek can give a job two letters
                         OR CASE WHEN b.kind <> 'ordered' THEN NOT (SELECT h.passed FROM share_has_passed(l.partition_id, l.group_name, l.record_offset) h)
                                 WHEN l.record_offset < (SELECT c.next_offset FROM cursors c WHERE c.partition_id = l.partition_id AND c.group_name = l.group_name)
                                     THEN is_replayed(l.partition_id, l.group_name, l.record_offset)
                                 ELSE job_unfinished(l.partition_id, l.group_name, l.record_offset) END
                    THEN 'unfinished' END
          FROM unnest(p_letters) WITH ORDINALITY u(id, i) LEFT JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l ON true
         ORDER BY u.i);
    IF p_hashes IS NOT NULL THEN
        v_conflicts := replay_admit(b, ARRAY(SELECT CASE WHEN u.status IS NULL THEN u.id END FROM unnest(p_letters, v_statuses) u(id, status)),
                                    p_hashes, p_searched, p_copies);
    END IF;

    SELECT jsonb_agg(jsonb_build_object('status', COALESCE(j.status, 'replayed')) || COALESCE(v_conflicts -> j.id::text, '{}') ORDER BY j.i),
           array_agg(j.id ORDER BY j.i) FILTER (WHERE j.status IS NULL), array_agg(j.key ORDER BY j.i) FILTER (WHERE j.status IS NULL AND b.key_order)
      INTO v_results, v_letters, v_keys
      FROM (SELECT u.id, u.key, u.i, CASE WHEN v_conflicts ? u.id::text THEN 'held' ELSE u.status END AS status
              FROM unnest(p_letters, p_keys, v_statuses) WITH ORDINALITY u(id, key, status, i)) j;
    PERFORM call_end(p_call, v_results);
    IF v_letters IS NULL THEN
        RETURN v_results;
    END IF;
    UPDATE dead_letters x SET replay = 'pending' WHERE x.id = ANY (v_letters);
    IF b.kind = 'ordered' THEN
        PERFORM cursor_replay(v_letters, b.group_name);
    ELSE
        PERFORM share_replay(v_letters, v_keys, b.group_name, b.kind);
    END IF;
    RETURN v_results;
END
$$;
