-- append_fast is the set-based fast path of append. The broker has assigned the offsets, and
-- this function stores each segment whose assumptions hold under the partition's lock:
--   - the partition ends at p_base. So no earlier attempt was stored, and the dedup cache
--     has seen every stored id;
--   - the partition has the assumed topic and name, as in partition_verified;
--   - the queue exists, and has the assumed dedup options and partition count;
--   - the ids need no claim in dedup_index. If they are transactional, no transaction waits in the queue;
--   - no id can be one that a broker generated for this partition;
--   - each producer continues its sequence, or starts it or a new epoch at 0;
--   - each transactional producer has added the partition to its open transaction. With
--     any other producer, no transaction is open.
-- It does nothing with any other segment, which the broker then sends to append. A stored
-- segment leaves the same rows as append would. The results have one element per stored segment.
--
-- If a producer is transactional, the result of append_shifts is first added to all offsets.
--
-- The function sets no search_path, for the reason given in append_one.
--
-- Locks: those of append_shifts. Then partitions in ascending id, skipped if locked, in a statement of their own.
-- Indexes: log_partitions_pkey, queues_pkey, log_txns_pkey, log_txns_id_bases, producers_pkey,
-- transactional_ids_pkey, transaction_partitions_pkey, transaction_waits_pkey.
CREATE FUNCTION append_fast(
    p_epoch        integer,
    p_as_of        timestamptz,  -- the dedup cache's results are void before this time
    -- One element per segment, as in append:
    p_partition    bigint[],
    p_topic        uuid[],
    p_name         text[],
    p_base         bigint[],
    p_end          bigint[],
    p_id_hi        bigint[],
    p_id_lo        bigint[],
    p_window       integer[],
    p_source       text[],
    p_count        integer[],
    p_records      integer[],
    p_size         integer[],
    p_max_ts       bigint[],
    p_header       bytea[],
    -- Concatenated over the segments. Segment i has the elements after p_x_at[i], up to p_x_at[i + 1].
    p_data         bytea,
    p_data_at      integer[],
    p_hashes       uuid[],
    p_hashes_at    integer[],
    -- Ids in the form of generated ids, or null:
    p_uid_segment  integer[],
    p_uid_hi       bigint[],
    -- One element per segment and producer, or null:
    p_pid          bigint[],
    p_pid_segment  integer[],
    p_pid_epoch    integer[],
    -- The batches of those producers, concatenated likewise. Their sequences have no gaps.
    p_batches_at   integer[],
    p_first_seqs   integer[],
    p_last_seqs    integer[],
    p_base_offsets bigint[],
    p_idempotent   integer[],    -- the segments with a producer that is not transactional
    -- Null unless some producer is transactional:
    p_pid_txn      bytea[],      -- per producer, its transactional id or ''
    p_opens        bigint[],     -- per segment, the offset of its first transactional batch, or -1
    -- Null unless a transaction has ids. The columns of log_txns, concatenated likewise:
    p_txn_at       integer[],
    p_txn_offsets  bigint[],
    p_txn_producers bigint[],
    OUT segments    integer[],   -- from 1
    OUT log_starts  bigint[],
    OUT created_ats timestamptz[],
    OUT open_froms  bigint[],    -- as in log_txns, or -1
    OUT last_aborts bigint[],
    OUT shifts      bigint[]     -- the result of append_shifts for all segments, or null
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_locked  bigint[];
    v_now     timestamptz;
    v_refused integer[];  -- segments
    v_states  tid[];      -- per producer, its row in producers; null if it is new
    v_batches integer[];  -- per producer, the number of batches in that row; null if they are of another epoch
    v_added   tid[];      -- per producer, its row in transaction_partitions
BEGIN
    IF p_pid_txn IS NOT NULL THEN
        shifts := append_shifts(p_partition, p_base, p_id_hi, p_id_lo, p_hashes, p_hashes_at);
        IF 0 < ANY (shifts) THEN
            FOR i IN 1 .. cardinality(shifts) LOOP
                p_base[i] := p_base[i] + shifts[i];
                p_end[i] := p_end[i] + shifts[i];
                p_opens[i] := NULLIF(p_opens[i], -1) + shifts[i];
            END LOOP;
            FOR j IN 1 .. cardinality(p_base_offsets) LOOP
                p_base_offsets[j] := p_base_offsets[j] + shifts[p_pid_segment[width_bucket(j - 1, p_batches_at)]];
            END LOOP;
            FOR j IN 1 .. COALESCE(cardinality(p_txn_offsets), 0) LOOP
                p_txn_offsets[j] := p_txn_offsets[j] + shifts[width_bucket(j - 1, p_txn_at)];
            END LOOP;
        END IF;
    END IF;
    v_locked := ARRAY(SELECT p.id FROM log_partitions p WHERE p.id = ANY (p_partition) ORDER BY p.id FOR NO KEY UPDATE SKIP LOCKED);
    v_now := clock_timestamp();

    -- A lateral join keeps the order of k, so these aggregates need no sort.
    IF p_pid IS NOT NULL THEN
        SELECT array_agg(r.ctid), array_agg(CASE WHEN r.epoch = p_pid_epoch[k] THEN cardinality(r.last_seqs) END),
               array_agg(p_pid_segment[k]) FILTER (WHERE CASE
                   WHEN r.ctid IS NULL OR r.epoch < p_pid_epoch[k] THEN 0
                   WHEN r.epoch = p_pid_epoch[k] THEN (r.last_seqs[cardinality(r.last_seqs)]::bigint + 1) & 2147483647
               END IS DISTINCT FROM p_first_seqs[p_batches_at[k] + 1])
          INTO v_states, v_batches, v_refused
          FROM generate_subscripts(p_pid, 1) k
          LEFT JOIN LATERAL (SELECT x.ctid, x.epoch, x.last_seqs FROM producers x
                              WHERE x.partition_id = p_partition[p_pid_segment[k]] AND x.producer_id = p_pid[k]
                              ORDER BY x.end_offset DESC LIMIT 1) r ON true;
    END IF;
    IF p_pid_txn IS NOT NULL THEN
        SELECT array_agg(a.ctid), v_refused || array_agg(p_pid_segment[k]) FILTER (WHERE a.ctid IS NULL AND p_pid_txn[k] <> '')
          INTO v_added, v_refused
          FROM generate_subscripts(p_pid, 1) k
          LEFT JOIN LATERAL (SELECT x.serial FROM transactional_ids x
                              WHERE x.id = p_pid_txn[k] AND x.producer_id = p_pid[k] AND x.epoch = p_pid_epoch[k] LIMIT 1) t ON true
          LEFT JOIN LATERAL (SELECT x.ctid FROM transaction_partitions x
                              WHERE x.producer_id = p_pid[k] AND x.serial = t.serial AND x.partition_id = p_partition[p_pid_segment[k]] LIMIT 1) a ON true;
    END IF;
    IF p_txn_at IS NOT NULL THEN
        v_refused := v_refused || ARRAY(
            SELECT i FROM generate_subscripts(p_partition, 1) i
             CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = p_partition[i] LIMIT 1) p
             CROSS JOIN LATERAL (SELECT FROM transaction_waits x WHERE x.queue_id = p.queue_id LIMIT 1) w
             WHERE p_txn_at[i] < p_txn_at[i + 1]);
    END IF;
    IF p_uid_hi IS NOT NULL THEN
        v_refused := v_refused || ARRAY(
            SELECT u.segment FROM unnest(p_uid_segment, p_uid_hi) u(segment, hi)
             CROSS JOIN LATERAL (SELECT FROM log_txns x WHERE x.id_hi = u.hi AND x.partition_id + 0 = p_partition[u.segment] LIMIT 1) t);
    END IF;

    WITH s AS MATERIALIZED (
        SELECT i, p.queue_id, p.start_offset, GREATEST(v_now, t.created_at) AS created_at, GREATEST(t.max_timestamp, p_max_ts[i], -1) AS max_timestamp,
               COALESCE(t.total_size, 0) + p_size[i] AS total_size, COALESCE(t.open_from, NULLIF(p_opens[i], -1)) AS open_from, t.last_abort
          FROM generate_subscripts(p_partition, 1) i
         CROSS JOIN LATERAL (SELECT x.queue_id, x.name, x.start_offset FROM log_partitions x WHERE x.id = p_partition[i] LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.topic_id, x.dedup_window_seconds, x.dedup_source, x.dedup_queue_wide, x.partitions, x.mirrored, x.deleted_at
                               FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
          LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.max_timestamp, x.total_size, x.open_from, x.last_abort FROM log_txns x
                              WHERE x.partition_id = p_partition[i] ORDER BY x.end_offset DESC LIMIT 1) t ON true
         WHERE p_partition[i] = ANY (v_locked) AND COALESCE(t.end_offset + 1, 0) = p_base[i] AND v_now >= p_as_of
           AND (q.topic_id = p_topic[i] AND p.name = p_name[i] OR p_topic[i] = '00000000-0000-0000-0000-000000000000')
           AND q.deleted_at IS NULL AND NOT q.mirrored AND q.dedup_window_seconds = p_window[i]
           AND p_source[i] IN ('', q.dedup_source) AND p_count[i] IN (0, q.partitions)
           AND NOT (q.dedup_queue_wide AND p_window[i] > 0 AND p_hashes_at[i] < p_hashes_at[i + 1])
           AND (i = ANY (v_refused) OR t.open_from IS NOT NULL AND i = ANY (p_idempotent)) IS NOT TRUE
    ), segment_rows AS (
        INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                                  leader_epoch, records, size, header, data)
        SELECT p_partition[i], p_end[i], p_base[i], s.created_at, s.max_timestamp, s.total_size,
               p_epoch, p_records[i], p_size[i], p_header[i], substr(p_data, p_data_at[i] + 1, p_data_at[i + 1] - p_data_at[i])
          FROM s
    ), id_rows AS (
        INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                              id_hi, id_lo, hashes, open_from, last_abort, queue_id, txn_offsets, txn_producers)
        SELECT p_partition[i], p_end[i], p_base[i], s.created_at, s.max_timestamp, s.total_size,
               p_id_hi[i], p_id_lo[i], p_hashes[p_hashes_at[i] + 1 : p_hashes_at[i + 1]], s.open_from, s.last_abort, s.queue_id,
               NULLIF(p_txn_offsets[p_txn_at[i] + 1 : p_txn_at[i + 1]], '{}'), NULLIF(p_txn_producers[p_txn_at[i] + 1 : p_txn_at[i + 1]], '{}')
          FROM s
    )
    SELECT array_agg(i), array_agg(s.start_offset), array_agg(s.created_at), array_agg(COALESCE(s.open_from, -1)), array_agg(COALESCE(s.last_abort, -1))
      INTO segments, log_starts, created_ats, open_froms, last_aborts FROM s;

    IF p_pid IS NOT NULL THEN
        -- A producer keeps its last five batches, and none of an earlier epoch. OFFSET 0 keeps PostgreSQL from
        -- copying the expressions of b to each of their uses, where it would prepare them again.
        UPDATE producers r
           SET end_offset = b.key_offset, epoch = b.epoch, updated_at = v_now,
               first_seqs = r.first_seqs[b.kept_from :] || p_first_seqs[b.first : b.last],
               last_seqs = r.last_seqs[b.kept_from :] || p_last_seqs[b.first : b.last],
               base_offsets = r.base_offsets[b.kept_from :] || p_base_offsets[b.first : b.last]
          FROM (SELECT v_states[k], producer_key(p_end[p_pid_segment[k]]), p_pid_epoch[k], v_batches[k] + p_batches_at[k + 1] - p_batches_at[k] - 4,
                       GREATEST(p_batches_at[k] + 1, p_batches_at[k + 1] - 4), p_batches_at[k + 1]
                  FROM generate_subscripts(p_pid, 1) k WHERE p_pid_segment[k] = ANY (segments) OFFSET 0) b(state, key_offset, epoch, kept_from, first, last)
         WHERE r.ctid = b.state;
    END IF;
    IF array_position(v_states, NULL) IS NOT NULL THEN
        INSERT INTO producers (partition_id, producer_id, end_offset, epoch, first_seqs, last_seqs, base_offsets, updated_at)
        SELECT p_partition[p_pid_segment[k]], p_pid[k], producer_key(p_end[p_pid_segment[k]]), p_pid_epoch[k],
               p_first_seqs[b.first : b.last], p_last_seqs[b.first : b.last], p_base_offsets[b.first : b.last], v_now
          FROM generate_subscripts(p_pid, 1) k,
               LATERAL (SELECT GREATEST(p_batches_at[k] + 1, p_batches_at[k + 1] - 4), p_batches_at[k + 1]) b(first, last)
         WHERE v_states[k] IS NULL AND p_pid_segment[k] = ANY (segments);
    END IF;
    IF p_pid_txn IS NOT NULL THEN
        UPDATE transaction_partitions x SET first_offset = p_base_offsets[p_batches_at[k] + 1]
          FROM generate_subscripts(p_pid, 1) k
         WHERE x.ctid = v_added[k] AND x.first_offset IS NULL AND p_pid_segment[k] = ANY (segments);
    END IF;
END
$$;
