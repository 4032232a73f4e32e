-- group_has_cursor reports whether a group has a cursor in a queue. Without p_kafka, a cursor
-- counts only if it was last written by a seek or an HTTP consumer.
--
-- Locks: none. Indexes: cursors_group, log_partitions_queue_id_number_key, cursors_pkey.
CREATE FUNCTION group_has_cursor(p_queue bigint, p_group text, p_kafka boolean) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM FROM cursors c WHERE c.group_name = p_group ORDER BY c.group_name, c.partition_id LIMIT 1;
    IF FOUND THEN
        PERFORM FROM log_partitions p
         WHERE p.queue_id = p_queue AND (SELECT p_kafka OR NOT c.kafka FROM cursors c WHERE c.partition_id = p.id AND c.group_name = p_group)
         ORDER BY p.number LIMIT 1;
    END IF;
    RETURN FOUND;
END
$$;
