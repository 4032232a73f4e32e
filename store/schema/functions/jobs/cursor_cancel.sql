-- cursor_cancel cancels one message of an ordered group, by completing it with ack_apply. A missing cursor is created at p_next.
-- was is the message's earlier state or 'full', as job_cancel returns it. holder is the lease that may still send an ack for it.
-- Canceling a retrying message ends the partition's retry delay, unless another message that is still stored has failed.
--
-- Locks: those of ack_apply. The caller holds the subscription's. Indexes: the primary keys.
CREATE FUNCTION cursor_cancel(p_partition bigint, p_group text, p_next bigint, p_offset bigint, p_acked_max integer, OUT was text, OUT holder text)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied CONSTANT integer := 0;
    v_acked   jsonb;
    c         cursors;
    v_replay  cursor_replays;
BEGIN
    c := cursor_lock(p_partition, p_group, p_next);
    was := (job_state(p_partition, p_group, p_offset)).state;
    IF was IN ('finished', 'dead') THEN
        RETURN;
    END IF;
    SELECT r.* INTO v_replay FROM cursor_replays r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset = p_offset;
    v_acked := acks_apply(jsonb_build_array(jsonb_build_object(
        'group', p_group, 'partition', p_partition, 'offsets', ARRAY[p_offset], 'outcomes', ARRAY['completed'])), p_acked_max);
    IF (v_acked -> 0 -> 'status')::integer <> c_applied THEN
        was := 'full';
        RETURN;
    END IF;
    holder := CASE WHEN was = 'running' THEN c.lease_id WHEN p_offset = ANY (c.late_offsets) THEN c.late_lease WHEN v_replay.late THEN v_replay.lease_id END;
    UPDATE cursors x SET not_before = clock_timestamp()
     WHERE x.partition_id = p_partition AND x.group_name = p_group AND was = 'retrying' AND v_replay.letter IS NULL AND x.not_before > clock_timestamp()
       AND (SELECT true FROM retries r WHERE r.partition_id = p_partition AND r.group_name = p_group
               AND r.record_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition) LIMIT 1) IS NULL;
END
$$;
