-- share_purge_base deletes the state of up to p_rows partitions of deleted queues, and returns
-- whether there was any. deleted_sweep must not follow in the same transaction if there was,
-- because it locks log partitions.
--
-- Locks: share_partitions by (partition, group). Indexes: queues_deleted, share_partitions_queue.
CREATE FUNCTION share_purge_base(p_rows integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    k record;
BEGIN
    FOR k IN SELECT u.* FROM (
                 SELECT p.* FROM queues q
                  CROSS JOIN LATERAL (SELECT x.partition_id, x.group_name FROM share_partitions x WHERE x.queue_id = q.id OFFSET 0) p
                  WHERE q.deleted_at IS NOT NULL LIMIT p_rows) u
              ORDER BY u.partition_id, u.group_name
    LOOP
        PERFORM share_drop(k.partition_id, k.group_name);
    END LOOP;
    RETURN FOUND;
END
$$;
