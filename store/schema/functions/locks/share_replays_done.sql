-- share_replays_done marks the letters of the replayed records that share_ack has finished
-- with p_acks. They are purged later, because dead_segments comes last in the lock order.
--
-- Locks: the letters. The caller holds that of share_lock. Index: dead_letters_pending.
CREATE FUNCTION share_replays_done(s share_progress, p_acks jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE dead_letters l SET replay = 'done'
     WHERE l.id = ANY (ARRAY(
               SELECT y.id FROM jsonb_to_recordset(p_acks) a(first bigint, last bigint, outcome text)
                CROSS JOIN LATERAL (SELECT x.id FROM dead_letters x
                                     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.replay = 'pending'
                                       AND x.record_offset BETWEEN a.first AND a.last
                                     ORDER BY x.record_offset OFFSET 0) y
                WHERE a.outcome = 'completed'));
END
$$;
