-- partitions_create creates the named partitions of an HTTP queue that are missing, and returns
-- all the named partitions. If the queue was deleted, it returns nothing.
--
-- The commit is asynchronous, and acknowledges nothing. The append that follows makes it durable.
-- If a crash or a failover loses it first, that append finds no partition, and is routed again.
--
-- Locks: none if all exist, and otherwise the queue's row, new rows, and those of
-- partitions_announce. Indexes: queues_pkey, log_partitions_queue_id_name_key, log_txns_pkey.
CREATE FUNCTION partitions_create(p_queue bigint, p_names text[])
RETURNS TABLE (id bigint, queue_id bigint, number integer, name text, log_start bigint, log_end bigint, first_offset bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    PERFORM set_config('synchronous_commit', 'off', true) FROM queues q
      WHERE q.id = p_queue AND (q.deleted_at IS NOT NULL OR q.fixed) IS NOT TRUE
        AND EXISTS (SELECT FROM unnest(p_names) n WHERE (SELECT true FROM partition_named(p_queue, n)) IS NULL)
        FOR NO KEY UPDATE;
    IF FOUND THEN
        IF partitions_insert(p_queue, p_names) <> '{}' THEN
            PERFORM partitions_announce(p_queue);
        END IF;
    END IF;
    RETURN QUERY SELECT p.* FROM partitions_find(p_queue, p_names) p;
END
$$;
