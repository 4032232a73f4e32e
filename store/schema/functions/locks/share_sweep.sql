-- share_sweep ends a group's expired locks in a partition, and turns a limited number of its rejected records into dead letters,
-- unless the queue holds them. It deletes retries whose records have left the log, and moves the delays that an older
-- release left in share_ranges to share_retries. If the partition or its queue was deleted, it deletes the group's state instead.
-- It is safe to retry. expired counts the records unlocked, and more is true if another call may find more work.
--
-- Locks: that of share_lock, then those of dead_letters_add. Indexes: the primary keys.
CREATE FUNCTION share_sweep(p_partition bigint, p_group text, OUT expired bigint, OUT more boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    s       share_progress := share_lock(p_partition, p_group);
    v_start bigint;
    v_gone  tid[] := '{}';
    v_records CONSTANT bigint := s.unfinished + s.retries;
    v_saved share_progress;
BEGIN
    expired := 0;
    more := false;
    SELECT p.start_offset INTO v_start FROM log_partitions p
     WHERE p.id = p_partition AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id);
    IF NOT FOUND THEN
        more := keys_backlog_drop(ARRAY[p_partition], ARRAY[p_group], ARRAY[s.next_offset]);
        IF NOT more THEN
            PERFORM share_drop(p_partition, p_group);
        END IF;
    ELSIF s.version IS NOT NULL THEN
        expired := share_unlock(s, NULL, v_start);
        s := share_defer(s);
        PERFORM dead_letters_add(share_letters(s, 32, 1000));
        IF s.retry_from < v_start THEN
            v_gone := ARRAY(SELECT x.ctid FROM share_retries x
                             WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.dead_segment IS NULL
                               AND x.record_offset >= s.retry_from AND x.record_offset < v_start
                             ORDER BY x.record_offset LIMIT 10000);
            s := share_retries_delete(s, v_gone);
        END IF;
        v_saved := share_save(s);
        more := v_gone <> '{}' OR v_saved.rejected > 0 AND v_saved.unfinished + v_saved.retries < v_records;
    END IF;
END
$$;
