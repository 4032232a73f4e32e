-- replay_admit decides whether a dead letter may be replayed in a queue that deduplicates ids until their jobs are completed.
-- A group there may have only one unfinished job with an id, so it returns false if the letter's group has another.
-- Otherwise it enters the replayed job in replayed_ids, where later pushes and replays of the id find it.
-- It also deletes the entries of the id's finished replays.
--
-- Locks: the id's row of dedup_index, then rows of replayed_ids. The caller holds the id's advisory lock and the
-- partition, so no push or replay of the id runs until its commit. Indexes: replayed_ids_hash and the primary keys.
CREATE FUNCTION replay_admit(
    l           dead_letters,
    p_hash      uuid,      -- of the message's id
    p_copies    bigint[],  -- the offsets at which the broker has found the id in the letter's partition
    p_searched  bigint     -- the offset at which that search ended; the rest is searched here
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_wide CONSTANT bigint := (SELECT q.id FROM queues q WHERE q.id = l.queue_id AND q.dedup_queue_wide);  -- null if ids count per partition
BEGIN
    INSERT INTO dedup_index AS x (queue_id, hash, partition_id, record_offset, stored_at)
    SELECT v_wide, p_hash, l.partition_id, l.record_offset, clock_timestamp() WHERE v_wide IS NOT NULL
        ON CONFLICT (queue_id, hash) DO UPDATE SET stored_at = x.stored_at WHERE false;  -- only lock it
    IF EXISTS (SELECT FROM replay_conflict(l.id, p_hash, p_copies, p_searched)) THEN
        RETURN false;
    END IF;
    DELETE FROM replayed_ids r WHERE r.ctid = ANY (ARRAY(
        SELECT x.ctid FROM replayed_ids x
         WHERE x.hash = p_hash
           AND CASE WHEN x.partition_id = l.partition_id OR (SELECT p.queue_id FROM log_partitions p WHERE p.id = x.partition_id) = v_wide
                    THEN NOT job_unfinished(x.partition_id, x.group_name, x.record_offset) END
           FOR UPDATE SKIP LOCKED));
    INSERT INTO replayed_ids (partition_id, group_name, record_offset, hash)
    VALUES (l.partition_id, l.group_name, l.record_offset, p_hash)
        ON CONFLICT DO NOTHING;
    RETURN true;
END
$$;
