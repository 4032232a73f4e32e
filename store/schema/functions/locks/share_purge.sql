-- share_purge deletes up to p_rows group states in the partitions of deleted queues, and returns whether it found any. While they
-- have a large backlog of waiting records, it only deletes a part of that backlog. If it returns true, deleted_sweep must not
-- go on in the same transaction, because log_partitions comes earlier in the lock order.
--
-- Locks: share_partitions by (partition, group). Indexes: queues_deleted, share_partitions_queue.
CREATE FUNCTION share_purge(p_rows integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_all       CONSTANT bigint := 9223372036854775807;
    v_partition bigint;
    v_group     text;
    k           record;
BEGIN
    SELECT array_agg(u.partition_id) AS partitions, array_agg(u.group_name) AS groups, array_agg(c_all) AS before INTO k
      FROM (SELECT p.* FROM queues q
             CROSS JOIN LATERAL (SELECT x.partition_id, x.group_name FROM share_partitions x WHERE x.queue_id = q.id OFFSET 0) p
             WHERE q.deleted_at IS NOT NULL LIMIT p_rows) u;
    IF NOT keys_backlog_drop(k.partitions, k.groups, k.before) THEN
        FOR v_partition, v_group IN SELECT * FROM unnest(k.partitions, k.groups) ORDER BY 1, 2 LOOP
            PERFORM share_drop(v_partition, v_group);
        END LOOP;
    END IF;
    RETURN k.partitions IS NOT NULL;
END
$$;
