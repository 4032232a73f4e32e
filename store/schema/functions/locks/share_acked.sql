-- share_acked saves an unordered group's progress after acks. It returns false if the acks may have made messages available:
-- a record has stopped waiting for its key, or the group was at its limit of p_locks_max unfinished records, or at
-- its queue's limit for a partition.
--
-- Locks: the caller holds that of share_lock. Indexes: those of share_save.
CREATE FUNCTION share_acked(s share_progress, p_locks_max integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_saved share_progress;
BEGIN
    s.acked_at := clock_timestamp();
    v_saved := share_save(s);
    RETURN s.unfinished < p_locks_max AND v_saved.retries = s.retries
       AND (SELECT s.unfinished >= NULLIF(q.max_leased_per_partition, 0) FROM queues q
             WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = s.partition_id)) IS NOT TRUE;
END
$$;
