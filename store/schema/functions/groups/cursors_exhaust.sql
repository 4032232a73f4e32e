-- cursors_exhaust dead-letters or holds the messages that have had their last delivery, as the next claim of each cursor would.
--
-- Locks: the caller holds the cursors, which have no live lease. Then dead_segments. Indexes: the primary keys.
CREATE FUNCTION cursors_exhaust(p_group text, p_partitions bigint[], p_deliveries integer) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_acks jsonb;
BEGIN
    SELECT jsonb_agg(jsonb_build_object('group', p_group, 'partition', c.partition_id, 'offsets', ARRAY[j.o], 'outcomes', ARRAY['exhausted']))
      INTO v_acks FROM cursors c
     CROSS JOIN LATERAL (SELECT c.isolated_offset, delivery_count(c, c.isolated_offset) WHERE c.isolated_offset >= c.next_offset
                          UNION ALL
                         SELECT r.record_offset, r.deliveries FROM cursor_replays r
                          WHERE c.replay_from IS NOT NULL AND r.partition_id = c.partition_id AND r.group_name = p_group AND r.last_delivery) j(o, deliveries)
     WHERE c.partition_id = ANY (p_partitions) AND c.group_name = p_group
       AND is_last_delivery(j.deliveries, p_deliveries) AND (job_state(c.partition_id, p_group, j.o)).state = 'retrying';
    PERFORM acks_apply(v_acks, 2147483647) WHERE v_acks IS NOT NULL;
END
$$;
