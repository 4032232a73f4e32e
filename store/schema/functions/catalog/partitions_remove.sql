-- partitions_remove deletes partitions with their ids, producers, rates and cursors. The caller is responsible for their segments,
-- dead letters and share state. The partitions' rows are deleted before the cursors, so that the triggers of cursors record no work.
--
-- Locks: the caller holds the partitions; then their cursors. Indexes: the primary keys.
CREATE FUNCTION partitions_remove(p_partitions bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM start_rates x WHERE x.ctid = ANY (ARRAY(
        SELECT r.ctid FROM unnest(p_partitions) u(id)
         CROSS JOIN LATERAL (SELECT y.queue_id FROM log_partitions y WHERE y.id = u.id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT y.group_name FROM subscriptions y WHERE y.queue_id = p.queue_id OFFSET 0) b
         CROSS JOIN LATERAL (SELECT y.ctid FROM start_rates y
                              WHERE y.queue_id = p.queue_id AND y.group_name = b.group_name AND y.partition_id = u.id FOR UPDATE SKIP LOCKED) r));
    DELETE FROM log_partitions x WHERE x.id = ANY (p_partitions);
    DELETE FROM log_txns x WHERE x.partition_id = ANY (p_partitions);
    DELETE FROM log_run_blocks x WHERE x.partition_id = ANY (p_partitions);
    DELETE FROM log_runs x WHERE x.partition_id = ANY (p_partitions);
    DELETE FROM log_compactions x WHERE x.partition_id = ANY (p_partitions);
    DELETE FROM producers x WHERE x.partition_id = ANY (p_partitions);
    DELETE FROM cursors x WHERE x.partition_id = ANY (p_partitions);
    DELETE FROM retries x WHERE x.partition_id = ANY (p_partitions);
END
$$;
