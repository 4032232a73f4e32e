-- dead_letters_replay returns dead letters of one group and queue to that group, with their delivery and failure counts at zero.
-- The caller has checked that each letter's segment holds its record. The result has a status for each of p_letters:
--   replayed    also if it was replayed before
--   gone        the letter was deleted
--   unknown     the group was deleted
--   kafka       Kafka consumers read for the group, and they read only the log
--   unfinished  the group has yet to finish that offset, as after a seek
--   held        another unfinished job has the id p_hash
-- With p_hash, there is only one letter; see replay_conflict for p_copies and p_searched. A retry with the same p_call returns the
-- result of the first attempt. A replay to an ordered group needs feature level 8.
--
-- Locks: the call's advisory lock; with p_hash, an advisory lock of the id, and the partition; the subscription (shared); by partition,
-- those of share_lock or the cursors; the letters in ascending id; with p_hash, those of replay_admit; those of feature_level_use.
-- Indexes: the primary keys.
CREATE FUNCTION dead_letters_replay(
    p_call uuid, p_letters bigint[],
    p_keys bigint[],  -- as in share_ranges.keys
    p_hash uuid, p_copies bigint[], p_searched bigint
) RETURNS text[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_level     CONSTANT integer := 8;
    c_silent_ms CONSTANT bigint := 60000;  -- how long a silent broker still holds the feature level back
    v_answer    jsonb := call_begin(p_call);
    v_statuses  text[] := '{}';
    v_status    text;
    v_refusal   text;
    b           subscriptions;
    l           dead_letters;
    p           record;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN ARRAY(SELECT jsonb_array_elements_text(v_answer));
    END IF;

    -- Take all locks before the first replay, which would otherwise hold a letter while the next waits for a partition.
    FOR p IN SELECT DISTINCT d.partition_id AS id, d.queue_id, d.group_name FROM unnest(p_letters) u(id)
              CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) d ORDER BY d.partition_id
    LOOP
        IF p_hash IS NOT NULL THEN
            PERFORM pg_advisory_xact_lock(hashtextextended(p_hash::text, hashtext(current_schema())::bigint + 4));
            PERFORM FROM log_partitions x WHERE x.id = p.id FOR NO KEY UPDATE;
        END IF;
        SELECT x.* INTO b FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = p.group_name FOR KEY SHARE;
        v_refusal := CASE WHEN b.kind IS NULL THEN 'unknown' WHEN b.kind = 'ordered' AND b.protocol = 'kafka' THEN 'kafka' END;
        EXIT WHEN v_refusal IS NOT NULL;
        IF b.kind = 'ordered' THEN
            PERFORM cursor_lock(p.id, p.group_name, GREATEST(g.next_offset, x.start_offset))
               FROM log_partitions x, group_position(p.id, p.group_name, b.created_at) g WHERE x.id = p.id;
        ELSE
            PERFORM share_create(p.queue_id, p.id, p.group_name, COALESCE((share_state(p.id, p.group_name) ->> 'next')::bigint, 0));
            PERFORM share_lock(p.id, p.group_name);
        END IF;
    END LOOP;
    PERFORM FROM (SELECT unnest(p_letters) ORDER BY 1) u(id)
      CROSS JOIN LATERAL (SELECT FROM dead_letters x WHERE x.id = u.id LIMIT 1 FOR NO KEY UPDATE) d WHERE v_refusal IS NULL;

    FOR i IN 1 .. cardinality(p_letters) LOOP
        SELECT x.* INTO l FROM dead_letters x WHERE x.id = p_letters[i];
        v_status := CASE
            WHEN l.id IS NULL THEN 'gone'
            WHEN l.replay IS NOT NULL THEN 'replayed'
            WHEN v_refusal IS NOT NULL THEN v_refusal
            WHEN job_unfinished(l.partition_id, l.group_name, l.record_offset) THEN 'unfinished'
            WHEN b.kind <> 'ordered' AND NOT share_has_passed(l.partition_id, l.group_name, l.record_offset) THEN 'unfinished'
            WHEN p_hash IS NOT NULL AND NOT replay_admit(l, p_hash, p_copies, p_searched) THEN 'held' END;
        IF v_status IS NULL THEN
            UPDATE dead_letters x SET replay = 'pending' WHERE x.id = l.id;
            IF b.kind = 'ordered' THEN
                PERFORM cursor_replay(l);
            ELSE
                PERFORM share_replay(l, b.kind, CASE WHEN b.key_order THEN NULLIF(p_keys[i], 0) END);
            END IF;
        END IF;
        v_statuses := v_statuses || COALESCE(v_status, 'replayed');
    END LOOP;
    PERFORM call_end(p_call, to_jsonb(v_statuses));
    IF b.kind = 'ordered' AND 'replayed' = ANY (v_statuses) THEN
        PERFORM feature_level_use(c_level, c_silent_ms);
    END IF;
    RETURN v_statuses;
END
$$;
