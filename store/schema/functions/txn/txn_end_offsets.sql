-- txn_end_offsets is a step of txn_end. It deletes a transaction's pending offsets and,
-- on commit, stores them by the rules of cursors_commit. It needs no slot: the slot epoch
-- and serial of the request decide, so an offset that was requested later stays.
-- It returns a JSON array of the committed offsets' groups and partitions, or null.
--
-- Locks: the pending offsets, then cursors in ascending (partition, group). Deleted queues are skipped, because
-- deleted_sweep holds their cursors while it waits for partitions that the caller holds.
-- Indexes: transaction_offsets_pkey and those of cursors_commit.
CREATE FUNCTION txn_end_offsets(p_producer bigint, p_serial bigint, p_commit boolean, p_leader_epoch integer) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result jsonb;
BEGIN
    WITH pending AS (
        DELETE FROM transaction_offsets o WHERE o.producer_id = p_producer AND o.serial = p_serial RETURNING o.*
    ), given AS (
        SELECT u.*, q.topic_id, LEAST(u.next_offset, COALESCE(t.log_end, 0), e.cut) AS at
          FROM pending u
         CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.partition_id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.topic_id, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
          LEFT JOIN LATERAL (SELECT x.end_offset + 1 AS log_end FROM log_txns x WHERE x.partition_id = u.partition_id
                              ORDER BY x.end_offset DESC LIMIT 1) t ON true
          LEFT JOIN LATERAL (SELECT epoch_end(u.partition_id, u.leader_epoch) AS cut
                               FROM (SELECT x.base_offset, x.leader_epoch FROM log_segments x
                                      WHERE u.leader_epoch > 0 AND u.leader_epoch < p_leader_epoch
                                        AND x.partition_id = u.partition_id AND x.end_offset >= GREATEST(LEAST(u.next_offset, t.log_end), 1) - 1
                                      ORDER BY x.end_offset LIMIT 1) g
                              WHERE g.leader_epoch > u.leader_epoch AND g.base_offset < u.next_offset) e ON true
         WHERE p_commit AND q.deleted_at IS NULL
    ), stored AS (
        INSERT INTO cursors AS c (partition_id, group_name, next_offset, committed, leader_epoch, metadata, kafka, committed_at, slot_epoch, slot_serial)
        SELECT g.partition_id, g.group_name, g.at, NULLIF(g.next_offset, g.at), g.leader_epoch, g.metadata, true, clock_timestamp(),
               g.slot_epoch, g.slot_serial
          FROM given g ORDER BY g.partition_id, g.group_name
        ON CONFLICT (partition_id, group_name) DO UPDATE
           SET next_offset = EXCLUDED.next_offset, committed = EXCLUDED.committed, leader_epoch = EXCLUDED.leader_epoch, metadata = EXCLUDED.metadata,
               kafka = EXCLUDED.kafka, committed_at = EXCLUDED.committed_at,
               lease_id = NULL, lease_end = NULL, lease_until = NULL, not_before = NULL, acked = '{}',
               slot_epoch = COALESCE(EXCLUDED.slot_epoch, c.slot_epoch), slot_serial = COALESCE(EXCLUDED.slot_serial, c.slot_serial)
         WHERE ((c.slot_epoch, c.slot_serial) > (EXCLUDED.slot_epoch, EXCLUDED.slot_serial)) IS NOT TRUE
    )
    SELECT jsonb_agg(jsonb_build_object('topic', g.topic_id, 'partition', g.partition_id, 'group', g.group_name))
      INTO v_result FROM given g;
    RETURN v_result;
END
$$;
