-- receipts_complete finishes those of a group's jobs in a partition that have a receipt, and deletes their dead letters and outcomes.
-- p_ids has their messages' ids. It returns how many jobs it has finished, and is idempotent. It leaves a job that cannot be
-- finished yet, because it is about to become a dead letter or p_acked_max others are finished ahead of the group.
--
-- A job ends as by a cancellation. So the later ack of a worker that holds it neither fails its other acks nor applies to
-- another message with the same id.
--
-- Locks: the subscription (shared); those of share_lock and share_cancel, or of cursor_cancel; canceled_deliveries; the receipts;
-- those of dead_letters_delete; job_outcomes, skipped if locked. Indexes: dead_letters_place and the primary keys.
CREATE FUNCTION receipts_complete(p_partition bigint, p_group text, p_offsets bigint[], p_ids bytea[], p_acked_max integer) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_finished integer := 0;
    v_offsets  bigint[];
    v_letters  bigint[];
    v_ordered  boolean;
    v_deleted  boolean := false;  -- the group is, and only its dead letters are left
    j          record;
    r          record;
BEGIN
    PERFORM FROM subscriptions b WHERE b.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition) AND b.group_name = p_group FOR KEY SHARE;
    v_ordered := (share_lock(p_partition, p_group)).version IS NULL;
    IF v_ordered THEN
        PERFORM FROM cursors c WHERE c.partition_id = p_partition AND c.group_name = p_group FOR NO KEY UPDATE;
        v_deleted := NOT FOUND;
    END IF;
    FOR j IN SELECT u.o, u.id, x.generation FROM unnest(p_offsets, p_ids) u(o, id), job_receipt(p_partition, p_group, u.o) x ORDER BY u.o LOOP
        v_offsets := array_append(v_offsets, j.o);
        CONTINUE WHEN v_deleted;
        IF v_ordered THEN
            r := cursor_cancel(p_partition, p_group, NULL, j.o, p_acked_max);
        ELSE
            r := share_cancel(share_lock(p_partition, p_group), j.o, p_acked_max);
        END IF;
        v_finished := v_finished + (r.was NOT IN ('finished', 'dead', 'full'))::integer;
        IF r.holder IS NOT NULL THEN
            INSERT INTO canceled_deliveries (holder, partition_id, group_name, record_offset, message_id)
            VALUES (r.holder, p_partition, p_group, j.o, COALESCE(j.id, '')) ON CONFLICT DO NOTHING;
            UPDATE job_receipts x SET holder = r.holder
             WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset = j.o AND x.generation = j.generation;
        END IF;
    END LOOP;
    v_letters := ARRAY(SELECT l.id FROM unnest(v_offsets) o
                        CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.partition_id = p_partition AND x.record_offset BETWEEN o AND o
                                             ORDER BY x.record_offset OFFSET 0) l
                        WHERE l.group_name = p_group AND l.replay IS NULL);
    IF v_letters <> '{}' THEN
        v_finished := v_finished + dead_letters_delete(gen_random_uuid(), v_letters);
    END IF;
    DELETE FROM job_outcomes o WHERE o.ctid = ANY (ARRAY(
        SELECT x.ctid FROM job_outcomes x WHERE x.partition_id = p_partition AND x.record_offset = ANY (v_offsets) AND x.group_name = p_group FOR UPDATE SKIP LOCKED));
    RETURN v_finished;
END
$$;
