-- cursor_unchanged returns a row if a Kafka commit may leave a cursor as it is, without locking it. The caller holds the
-- group's lock, checks the slot, and records the commit's time in repeated_commits. These are the conditions:
--   - The commit would store the same values, and would end no lease, replay, retry delay or delivery count.
--   - The cursor belongs to the commit's set, so repeated_commits has the time of its last commit.
--   - The cursor needs no newer serial. It has one that defeats every earlier write that may still arrive, since those
--     are below p_settled_from, and no transaction has a pending offset for it.
--   - It was written in the last hour. partition_idle reads committed_at alone.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement. In offsets_commit, the
-- first half of each OR then runs only once.
--
-- Locks: none. Indexes: cursors_pkey, transaction_offsets_group, queues_deleted, log_partitions_pkey, queues_pkey.
CREATE FUNCTION cursor_unchanged(
    p_group text, p_commit_set bigint, p_slot_epoch bigint, p_settled_from bigint,
    p_partition bigint, p_offset bigint, p_epoch integer, p_metadata bytea
) RETURNS TABLE (unchanged boolean)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT true FROM (SELECT x.* FROM cursors x WHERE x.partition_id BETWEEN p_partition AND p_partition AND x.group_name = p_group
                       ORDER BY x.partition_id DESC LIMIT 1) c  -- newest version first; see ordered/README.md
     WHERE c.next_offset = p_offset AND c.committed IS NULL AND c.leader_epoch = p_epoch AND c.metadata = p_metadata AND c.kafka
       AND c.lease_id IS NULL AND c.not_before IS NULL AND cardinality(c.acked) = 0 AND c.replay_from IS NULL AND c.delivery_as_of IS DISTINCT FROM c.committed_at
       AND c.commit_set = p_commit_set
       AND c.slot_epoch = p_slot_epoch AND c.slot_serial >= p_settled_from
       AND c.committed_at > now() - interval '1 hour'
       AND ((SELECT true FROM transaction_offsets o WHERE o.group_name = p_group ORDER BY o.partition_id LIMIT 1) IS NULL
            OR (SELECT true FROM transaction_offsets o WHERE o.group_name = p_group AND o.partition_id = c.partition_id LIMIT 1) IS NULL)
       AND ((SELECT true FROM queues q WHERE q.deleted_at IS NOT NULL ORDER BY q.deleted_at LIMIT 1) IS NULL
            OR (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = c.partition_id)))
     LIMIT 1
$$;
