-- append_one is the fast path for a single segment, which it stores under the conditions of append_fast. The partition must
-- have a row in log_txns. The segment has at most one producer, which is not transactional and continues its sequence.
-- The function avoids most arrays and all joins, whose setup costs more than a small row. created_at is null if nothing was stored.
--
-- It sets no search_path, which would add a few percent to its cost. Only a broker calls it, by a name without a schema,
-- so the session has that path already.
--
-- Locks: the partition, skipped if locked, in a statement of its own. Indexes: those of append_fast.
CREATE FUNCTION append_one(
    p_epoch integer, p_as_of timestamptz, p_partition bigint, p_topic uuid, p_name text,
    p_base bigint, p_end bigint, p_id_hi bigint, p_id_lo bigint,
    p_window integer, p_source text, p_count integer, p_records integer, p_size integer, p_max_ts bigint,
    p_header bytea, p_data bytea, p_hashes uuid[],
    p_uid_hi bigint[],  -- or null
    -- The producer and its batches, or nulls:
    p_pid bigint, p_pid_epoch integer, p_first_seqs integer[], p_last_seqs integer[], p_base_offsets bigint[],
    OUT log_start bigint, OUT created_at timestamptz, OUT open_from bigint, OUT last_abort bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
#variable_conflict use_column
DECLARE
    v_queue  bigint;
    v_name   text;
    v_now    timestamptz;
    v_next   bigint;
    v_max_ts bigint;
    v_total  bigint;
    v_shift  integer;
BEGIN
    SELECT p.queue_id, p.name, p.start_offset INTO v_queue, v_name, log_start FROM log_partitions p
     WHERE p.id = p_partition FOR NO KEY UPDATE SKIP LOCKED;
    v_now := clock_timestamp();
    SELECT t.end_offset + 1, GREATEST(v_now, t.created_at), GREATEST(t.max_timestamp, p_max_ts), t.total_size + p_size, t.open_from, t.last_abort
      INTO v_next, created_at, v_max_ts, v_total, open_from, last_abort
      FROM log_txns t WHERE t.partition_id = p_partition ORDER BY t.end_offset DESC LIMIT 1;
    -- IS TRUE makes this one filter. The conditions on variables would otherwise get a plan node of their own.
    PERFORM FROM queues q
      WHERE q.id = v_queue
        AND (v_next = p_base AND v_now >= p_as_of AND (p_pid IS NULL OR open_from IS NULL)
             AND (q.topic_id = p_topic AND v_name = p_name OR p_topic = '00000000-0000-0000-0000-000000000000')
             AND q.deleted_at IS NULL AND NOT q.mirrored AND q.dedup_window_seconds = p_window
             AND p_source IN ('', q.dedup_source) AND p_count IN (0, q.partitions)
             AND NOT (q.dedup_queue_wide AND p_window > 0 AND p_hashes <> '{}')) IS TRUE;
    IF p_uid_hi IS NOT NULL AND FOUND THEN
        PERFORM WHERE NOT EXISTS (SELECT FROM log_txns x WHERE x.id_hi = ANY (p_uid_hi) AND x.partition_id + 0 = p_partition);
    END IF;
    IF p_pid IS NOT NULL AND FOUND THEN
        v_shift := cardinality(p_first_seqs) - 4;  -- so that the last five batches stay
        UPDATE producers r
           SET end_offset = producer_key(p_end), updated_at = v_now,
               first_seqs = (r.first_seqs || p_first_seqs)[cardinality(r.first_seqs) + v_shift :],
               last_seqs = (r.last_seqs || p_last_seqs)[cardinality(r.first_seqs) + v_shift :],
               base_offsets = (r.base_offsets || p_base_offsets)[cardinality(r.first_seqs) + v_shift :]
         WHERE r.ctid = (SELECT x.ctid FROM producers x WHERE x.partition_id = p_partition AND x.producer_id = p_pid
                          ORDER BY x.end_offset DESC LIMIT 1)
           AND r.epoch = p_pid_epoch AND (r.last_seqs[cardinality(r.last_seqs)]::bigint + 1) & 2147483647 = p_first_seqs[1];
    END IF;
    IF NOT FOUND THEN
        created_at := NULL;
        RETURN;
    END IF;
    INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                              leader_epoch, records, size, header, data)
    VALUES (p_partition, p_end, p_base, append_one.created_at, v_max_ts, v_total, p_epoch, p_records, p_size, p_header, p_data);
    INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                          id_hi, id_lo, hashes, open_from, last_abort, queue_id)
    VALUES (p_partition, p_end, p_base, append_one.created_at, v_max_ts, v_total,
            p_id_hi, p_id_lo, p_hashes, append_one.open_from, append_one.last_abort, v_queue);
END
$$;
