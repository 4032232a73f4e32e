-- partitions_remove deletes partitions with their ids, producers and cursors. The caller is responsible for their segments,
-- dead letters and share state. The partitions' rows are deleted first, so that the triggers of cursors record no work.
--
-- Locks: the caller holds the partitions; then their cursors. Indexes: the primary keys.
CREATE FUNCTION partitions_remove(p_partitions bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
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
