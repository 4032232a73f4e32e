-- share_reset restarts a group at the given offsets, limited to the log's end. Rejected
-- records become dead letters, and all other ranges are deleted. It skips deleted queues and queues in which the group is
-- ordered or has no subscription. It returns the partitions that it has reset, in ascending order.
--
-- Locks: those of share_lock by ascending partition, then those of dead_letters_add. The
-- caller holds the group's lock. Indexes: the primary keys.
CREATE FUNCTION share_reset(p_group text, p_partitions bigint[], p_offsets bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_done    bigint[] := '{}';
    v_letters jsonb := '[]';
    s         share_progress;
    k         record;
BEGIN
    FOR k IN
        SELECT u.id, p.queue_id, LEAST(u.target, COALESCE((
                   SELECT t.end_offset + 1 FROM log_txns t WHERE t.partition_id = u.id ORDER BY t.end_offset DESC LIMIT 1), 0)) AS target
          FROM unnest(p_partitions, p_offsets) WITH ORDINALITY u(id, target, i)
         CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
         WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id)
           AND (SELECT b.kind <> 'ordered' FROM subscriptions b WHERE b.queue_id = p.queue_id AND b.group_name = p_group)
         ORDER BY u.id, u.i
    LOOP
        PERFORM share_create(k.queue_id, k.id, p_group, k.target);
        s := share_lock(k.id, p_group);
        IF s.unfinished > 0 THEN
            PERFORM share_unlock(s, NULL, NULL);
            v_letters := v_letters || share_letters(s, NULL, NULL);
            DELETE FROM share_ranges r WHERE r.partition_id = k.id AND r.group_name = p_group AND r.last_offset >= s.start_offset;
        END IF;
        s.reset_id := gen_random_uuid();
        s.next_offset := k.target;
        s.acked_at := clock_timestamp();
        PERFORM share_progress_write(s);
        v_done := array_append(v_done, k.id);
    END LOOP;
    PERFORM dead_letters_add(v_letters);
    RETURN v_done;
END
$$;
