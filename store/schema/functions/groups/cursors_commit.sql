-- cursors_commit stores a group's offsets for a Kafka commit or a seek. An offset may move backwards. Any HTTP lease on the
-- cursor ends, so its acks find it lost. If a partition is named twice, the last offset wins. It returns a row for each
-- partition stored, and leaves out those that do not exist or whose queue is deleted.
--
-- A Kafka client reads back the offset that it sent (the column committed), but next_offset is lower in two cases:
--   - An offset beyond the log's end becomes that end. Otherwise the group would skip the records written next.
--   - If the record below the offset has a later leader epoch than p_epoch, a failover has lost the records that the client
--     read. The offset becomes the end of the client's epoch.
--
-- If the epoch of the coordinator slot p_slot is not p_slot_epoch, it stores nothing and returns only -1. A p_slot_epoch
-- of 0 skips that check. p_slot_serial numbers the commits in the order in which the slot's owner began them. A commit that
-- arrives after a later one leaves that cursor unchanged, and is reported as stored, as if it had arrived first.
--
-- Locks: the slot (shared) in a statement of its own, so that a takeover either waits for this commit or is seen by it; then
-- cursors in ascending partition. Indexes: group_slots_pkey, log_partitions_pkey, queues_pkey, log_txns_pkey,
-- cursors_pkey; log_segments_pkey for offsets of earlier epochs.
CREATE FUNCTION cursors_commit(
    p_group       text,
    p_slot        integer,
    p_slot_epoch  bigint,
    p_slot_serial bigint,
    p_partition   bigint[],
    p_offset      bigint[],
    p_epoch       integer[],
    p_metadata    bytea[],
    p_kafka       boolean,  -- true for a Kafka commit, false for a seek
    p_commit_set  bigint DEFAULT NULL
) RETURNS SETOF bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_epoch integer;
BEGIN
    IF p_slot_epoch <> 0 THEN
        PERFORM 1 FROM group_slots s WHERE s.slot = p_slot AND s.epoch = p_slot_epoch FOR SHARE;
        IF NOT FOUND THEN
            RETURN NEXT -1::bigint;
            RETURN;
        END IF;
    END IF;
    SELECT x.epoch INTO v_epoch FROM cluster x;
    RETURN QUERY
    WITH given AS (
        SELECT DISTINCT ON (u.partition_id) u.partition_id, w.at, NULLIF(u.next_offset, w.at) AS committed, u.epoch, u.metadata
          FROM unnest(p_partition, p_offset, p_epoch, p_metadata) WITH ORDINALITY u(partition_id, next_offset, epoch, metadata, i)
         CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.partition_id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
          LEFT JOIN LATERAL (SELECT x.end_offset + 1 AS log_end FROM log_txns x WHERE x.partition_id = u.partition_id
                              ORDER BY x.end_offset DESC LIMIT 1) t ON true
          LEFT JOIN LATERAL (SELECT epoch_end(u.partition_id, u.epoch) AS cut
                               FROM (SELECT x.base_offset, x.leader_epoch FROM log_segments x
                                      WHERE u.epoch > 0 AND u.epoch < v_epoch
                                        AND x.partition_id = u.partition_id AND x.end_offset >= GREATEST(LEAST(u.next_offset, t.log_end), 1) - 1
                                      ORDER BY x.end_offset LIMIT 1) g
                              WHERE g.leader_epoch > u.epoch AND g.base_offset < u.next_offset) e ON true
         CROSS JOIN LATERAL (SELECT LEAST(u.next_offset, COALESCE(t.log_end, 0), e.cut) AS at) w
         WHERE q.deleted_at IS NULL
         ORDER BY u.partition_id, u.i DESC
    ), stored AS (
        INSERT INTO cursors AS c (partition_id, group_name, next_offset, committed, leader_epoch, metadata, kafka, committed_at, slot_epoch, slot_serial,
                                  commit_set)
        SELECT g.partition_id, p_group, g.at, g.committed, g.epoch, g.metadata, p_kafka, clock_timestamp(),
               NULLIF(p_slot_epoch, 0), CASE WHEN p_slot_epoch <> 0 THEN p_slot_serial END, p_commit_set
          FROM given g
        ON CONFLICT (partition_id, group_name) DO UPDATE
           SET next_offset = EXCLUDED.next_offset, committed = EXCLUDED.committed, leader_epoch = EXCLUDED.leader_epoch, metadata = EXCLUDED.metadata,
               kafka = EXCLUDED.kafka, committed_at = EXCLUDED.committed_at, commit_set = EXCLUDED.commit_set,
               lease_id = NULL, lease_end = NULL, lease_until = NULL, not_before = NULL, acked = '{}',
               slot_epoch = COALESCE(EXCLUDED.slot_epoch, c.slot_epoch), slot_serial = COALESCE(EXCLUDED.slot_serial, c.slot_serial)
         WHERE ((c.slot_epoch, c.slot_serial) > (EXCLUDED.slot_epoch, EXCLUDED.slot_serial)) IS NOT TRUE
    )
    SELECT g.partition_id FROM given g;
END
$$;
