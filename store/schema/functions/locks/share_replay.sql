-- share_replay returns a dead letter to its share group or unordered group, with its delivery and failure counts at zero.
-- The caller has checked that the letter's segment holds the record. It returns:
--   replayed    also if it was replayed before
--   gone        the letter was deleted
--   ordered     no share group or unordered group of that name reads the queue, or it keeps order by key and p_key is null
--   unfinished  the group has yet to finish that offset, as after a seek
--   held        another unfinished job has the id p_hash; null skips this check. See replay_conflict for p_copies and p_searched
-- A retry with the same p_call returns the result of the first attempt. p_call is null if the caller stores the result.
--
-- Locks: the call's advisory lock; with p_hash, an advisory lock of the id, and the partition; the subscription (shared);
-- that of share_lock; the letter; with p_hash, those of replay_admit.
-- Indexes: the primary keys.
CREATE FUNCTION share_replay(
    p_call uuid, p_letter bigint, p_hash uuid DEFAULT NULL, p_copies bigint[] DEFAULT NULL, p_searched bigint DEFAULT NULL,
    p_key bigint DEFAULT NULL  -- as in share_ranges.keys
) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result text := call_begin(p_call) #>> '{}';
    v_now    timestamptz;
    v_kind   text;
    l        dead_letters;
    s        share_progress;
BEGIN
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    SELECT x.* INTO l FROM dead_letters x WHERE x.id = p_letter;
    IF p_hash IS NOT NULL THEN
        PERFORM pg_advisory_xact_lock(hashtextextended(p_hash::text, hashtext(current_schema())::bigint + 4));
        PERFORM FROM log_partitions p WHERE p.id = l.partition_id FOR NO KEY UPDATE;
    END IF;
    SELECT CASE WHEN b.key_order AND p_key IS NULL THEN 'ordered' ELSE b.kind END, CASE WHEN b.key_order THEN NULLIF(p_key, 0) END
      INTO v_kind, p_key FROM subscriptions b
     WHERE b.queue_id = l.queue_id AND b.group_name = l.group_name FOR KEY SHARE;
    IF v_kind <> 'ordered' THEN
        s := share_lock(l.partition_id, l.group_name);
        IF s.version IS NULL THEN
            PERFORM share_create(l.queue_id, l.partition_id, l.group_name, COALESCE((share_state(l.partition_id, l.group_name) ->> 'next')::bigint, 0));
            s := share_lock(l.partition_id, l.group_name);
        END IF;
        s.next_offset := GREATEST(s.next_offset, (SELECT p.start_offset FROM log_partitions p WHERE p.id = l.partition_id));
        SELECT x.* INTO l FROM dead_letters x WHERE x.id = p_letter FOR NO KEY UPDATE;
    END IF;
    v_result := CASE
        WHEN l.id IS NULL THEN 'gone'
        WHEN l.replay IS NOT NULL THEN 'replayed'
        WHEN s.version IS NULL THEN 'ordered'
        WHEN l.record_offset >= s.next_offset OR share_unfinished(s, l.record_offset) THEN 'unfinished' END;
    IF v_result IS NULL AND p_hash IS NOT NULL THEN
        v_result := CASE WHEN NOT replay_admit(ARRAY[p_letter], p_hash, p_copies, p_searched, l.partition_id, l.record_offset) THEN 'held' END;
    END IF;
    IF v_result IS NULL THEN
        v_result := 'replayed';
        v_now := clock_timestamp();
        UPDATE dead_letters x SET replay = 'pending' WHERE x.id = p_letter;
        INSERT INTO share_retries (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, key)
        VALUES (l.partition_id, l.group_name, l.record_offset, v_now, 0, CASE WHEN v_kind = 'unordered' THEN 0 END, l.segment_end, p_key);
        s.replayed := true;
        s.retries := s.retries + 1;
        s.retry_at := LEAST(s.retry_at, v_now);
        s.retry_from := LEAST(s.retry_from, l.record_offset);
        PERFORM share_progress_write(share_retries_save(s));
    END IF;
    IF p_call IS NOT NULL THEN
        PERFORM call_end(p_call, to_jsonb(v_result));
    END IF;
    RETURN v_result;
END
$$;
