-- partitions_announce stores a queue's new partition count and raises the catalog version, so
-- that brokers load the partitions.
--
-- It does nothing once the stored count has reached 1,000. Brokers look later
-- partitions up on demand. Every append reads the queue's row and all queues share that of cluster,
-- so neither may get a new version with each name. It also does nothing if only free numbers were used.
--
-- Locks: the caller holds the queue's row; then the row of cluster. Index: queues_pkey.
CREATE FUNCTION partitions_announce(p_queue bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_version bigint;
BEGIN
    IF (SELECT q.partitions >= 1000 FROM queues q WHERE q.id = p_queue)
       OR (SELECT q.partitions = c.partitions FROM queues q, partition_count(p_queue) c WHERE q.id = p_queue) THEN
        RETURN;
    END IF;
    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    UPDATE queues q SET partitions = (SELECT c.partitions FROM partition_count(p_queue) c), version = v_version WHERE q.id = p_queue;
END
$$;
