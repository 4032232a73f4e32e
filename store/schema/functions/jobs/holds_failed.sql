-- holds_failed reports whether a partition's queue holds a job after its last failure.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION holds_failed(p_partition bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT q.hold_failed FROM queues q WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition));
END
$$;
