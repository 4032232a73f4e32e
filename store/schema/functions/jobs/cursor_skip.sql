-- cursor_skip cancels unfinished jobs of an ordered group, which are all in the state p_state, by completing them with ack_apply.
-- It returns their offsets, each with the lease that may still send an ack for it, or null. It leaves out all but the replays if more
-- than p_acked_max offsets would be finished ahead of the cursor.
-- Canceling a retrying message ends the partition's retry delay, unless another message that is still stored has failed.
--
-- Locks: those of ack_apply. The caller holds the cursor's. Indexes: the primary keys.
CREATE FUNCTION cursor_skip(c cursors, p_offsets bigint[], p_state text, p_acked_max integer, OUT offsets bigint[], OUT holders text[])
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied CONSTANT integer := 0;
    v_acked   jsonb;
    k         record;
BEGIN
    offsets := '{}';
    FOR k IN  -- an ack names either replays or messages of the log
        SELECT j.replayed, array_agg(j.o) AS offsets, array_agg(j.holder) AS holders
          FROM (SELECT o, r.late IS NOT NULL AS replayed,
                       CASE WHEN p_state = 'running' THEN c.lease_id WHEN o = ANY (c.late_offsets) THEN c.late_lease WHEN r.late THEN r.lease_id END::text AS holder
                  FROM unnest(p_offsets) o
                  LEFT JOIN LATERAL (SELECT x.late, x.lease_id FROM cursor_replays x
                                      WHERE c.replay_from IS NOT NULL AND x.partition_id = c.partition_id AND x.group_name = c.group_name
                                        AND x.record_offset = o LIMIT 1) r ON true) j
         GROUP BY j.replayed ORDER BY j.replayed
    LOOP
        v_acked := acks_apply(jsonb_build_array(jsonb_build_object(
            'group', c.group_name, 'partition', c.partition_id, 'offsets', k.offsets,
            'outcomes', array_fill('completed'::text, ARRAY[cardinality(k.offsets)]))), p_acked_max);
        CONTINUE WHEN (v_acked -> 0 -> 'status')::integer <> c_applied;
        offsets := offsets || k.offsets;
        holders := holders || k.holders;
        IF p_state = 'retrying' AND NOT k.replayed THEN
            UPDATE cursors x SET not_before = clock_timestamp()
             WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND x.not_before > clock_timestamp()
               AND (SELECT true FROM retries r WHERE r.partition_id = c.partition_id AND r.group_name = c.group_name
                       AND r.record_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = c.partition_id) LIMIT 1) IS NULL;
        END IF;
    END LOOP;
END
$$;
