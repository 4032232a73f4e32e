-- share_delete is one step of deleting a group of any kind. It deletes the record lock state of up to p_rows partitions,
-- whose rejected records become dead letters. Once no such state is left, it calls cursors_delete, which documents the
-- parameters and the result. Until then, "after" is the negated id of the last partition deleted.
--
-- The first and last steps check all remaining partitions for live record locks. The steps between check only their own.
--
-- Locks: the call's advisory lock; the slot (shared); subscriptions; share_partitions by
-- ascending partition; those of cursors_delete; then dead_segments. The caller holds the
-- group's lock. Indexes: subscriptions_group, both of share_partitions, cursors_group.
CREATE FUNCTION share_delete(
    p_call uuid, p_group text, p_slot integer, p_slot_epoch bigint, p_slot_serial bigint,
    p_queue bigint, p_partition bigint[], p_subscriptions boolean, p_after bigint, p_rows integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result  jsonb := call_begin(p_call);
    v_queues  bigint[];
    v_parts   bigint[];
    v_part    bigint;
    v_letters jsonb := '[]';
    v_n       integer := 0;
    s         share_progress;
BEGIN
    IF v_result IS NOT NULL THEN
        RETURN v_result;
    END IF;
    <<step>>
    BEGIN
        PERFORM FROM group_slots g WHERE g.slot = p_slot AND g.epoch = p_slot_epoch FOR SHARE;
        EXIT step WHEN NOT FOUND AND p_slot_epoch <> 0 OR p_partition IS NOT NULL;
        v_queues := ARRAY(SELECT b.queue_id FROM subscriptions b WHERE b.group_name = p_group AND (p_queue IS NULL OR b.queue_id = p_queue)
                           ORDER BY b.queue_id FOR UPDATE);
        v_parts := ARRAY(SELECT y.partition_id FROM (SELECT x.* FROM share_partitions x WHERE p_after < 0 AND x.partition_id > -p_after
                                                      ORDER BY x.partition_id OFFSET 0) y
                          WHERE y.queue_id = ANY (v_queues) AND y.group_name = p_group LIMIT p_rows + 1);
        IF cardinality(v_parts) <= p_rows THEN
            v_parts := ARRAY(SELECT x.partition_id FROM share_partitions x WHERE x.queue_id = ANY (v_queues) AND x.group_name = p_group ORDER BY 1);
        END IF;
        PERFORM share_lock(u.id, p_group) FROM unnest(v_parts[:p_rows]) u(id);
        IF v_parts <> '{}' AND (share_locked(p_group, v_parts) OR p_queue IS NULL AND EXISTS (
               SELECT FROM cursors c WHERE c.group_name = p_group AND c.lease_until > clock_timestamp())) THEN
            v_result := '{"refused": "leased"}';
            EXIT step;
        END IF;
        FOREACH v_part IN ARRAY v_parts[:p_rows] LOOP
            s := share_lock(v_part, p_group);
            IF s.unfinished > 0 THEN
                PERFORM share_unlock(s, NULL, NULL);
                v_letters := v_letters || share_letters(s, NULL, NULL);
            END IF;
            PERFORM share_drop(v_part, p_group);
            v_n := v_n + 1;
        END LOOP;
        IF cardinality(v_parts) > p_rows THEN
            v_result := jsonb_build_object('after', -v_parts[p_rows]);
        ELSIF p_queue IS NULL AND p_subscriptions THEN
            DELETE FROM share_groups g WHERE g.group_name = p_group;
            v_n := v_n + FOUND::integer;
        END IF;
    END;
    v_result := COALESCE(v_result, cursors_delete(gen_random_uuid(), p_group, p_slot, p_slot_epoch, p_slot_serial,
                                                    p_queue, p_partition, p_subscriptions, GREATEST(p_after, 0), p_rows));
    v_result := v_result || jsonb_build_object('deleted', v_n + COALESCE((v_result -> 'deleted')::integer, 0));
    PERFORM dead_letters_add(v_letters);
    PERFORM call_end(p_call, v_result);
    RETURN v_result;
END
$$;
