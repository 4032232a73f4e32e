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
    SELECT jsonb_agg(jsonb_build_object('group', p_group, 'partition', c.partition_id, 'offsets', ARRAY[c.isolated_offset], 'outcomes', ARRAY['exhausted']))
      INTO v_acks FROM cursors c
     WHERE c.partition_id = ANY (p_partitions) AND c.group_name = p_group AND c.isolated_offset >= c.next_offset
       AND is_last_delivery(delivery_count(c, c.isolated_offset), p_deliveries) AND (job_state(c.partition_id, p_group, c.isolated_offset)).state = 'retrying';
    PERFORM acks_apply(v_acks, 2147483647) WHERE v_acks IS NOT NULL;
END
$$;
