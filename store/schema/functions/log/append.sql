-- append stores one segment in each of several partitions, or reports why it did not.
--
-- For each segment, under its partition's lock:
--   1 a retry is recognized by its id base and gets the first attempt's result;
--   2 each part is checked against its transaction and its producer's sequence, and
--     refused parts and resends are left out;
--   3 the dedup window and source must be those that the broker assumed;
--   4 the ids are searched: the withheld ids must all be stored already, and no others. In a
--     queue with dedup_queue_wide, they are also claimed in dedup_index;
--   5 if the topic has the assumed partition count, the segment, its log_txns row and the
--     producer states are written.
-- Refusals are results, because an error would roll back the other segments.
--
-- The steps that an ordinary batch does not need are functions named append_*. The others are inline,
-- because each call would add a few percent to a small append. Starting a statement also costs more than
-- a small row, so one statement reads all partitions, and one per log table inserts all rows.
--
-- A part is one Kafka or HTTP batch. A withheld id is a probable duplicate, sent without its payload.
-- A part's bytes are never parsed, so they may be batches or references to batches.
--
-- Status: 0 stored, 1 stored by an earlier attempt, 2 duplicates found, 3 dedup options or
-- partition count changed, or the topic is mirrored, 4 partition deleted, 5 partition or id locked,
-- 6 every part left out, 8 the ids in dup_index must wait for a Kafka transaction.
-- Part verdict: 0 stored, 1 resend, 2 out of order, 3 fenced, 4 resend of a forgotten batch,
-- 5 partition not in the transaction, 6 producer id is not that of the transactional id,
-- 8 plain batch inside a transaction, 9 (with status 8) its transaction must abort to end a deadlock.
--
-- Locks: partitions in ascending id, in a statement of their own. A read in the same
-- statement would miss what the previous lock holder committed. Then those of append_claim.
-- Indexes: log_partitions_pkey, queues_pkey, log_txns_pkey, log_txns_id_bases, producers_pkey, transaction_waits_pkey.
CREATE FUNCTION append(
    p_epoch        integer,    -- the leader epoch
    p_wait         boolean,    -- false: skip locked partitions, and wait only briefly for ids
    -- One element per segment, in ascending and distinct partitions:
    p_partition    bigint[],
    p_known        bigint[],   -- the next offset known when the id base was generated
    p_id_hi        bigint[],
    p_id_lo        bigint[],
    p_window       integer[],  -- the assumed dedup window, in seconds
    p_source       text[],     -- the assumed dedup source; '' if it does not matter
    p_verified     bigint[],   -- at or below it, the ids can occur only in the spans; or -1
    p_header       bytea[],    -- ends with 32 bytes per batch
    p_data         bytea,      -- concatenated, because an array would be copied again
    p_parts        integer[],  -- the number of parts
    p_hashed       integer[],  -- the number of hashes: 0, or one per offset
    p_withheld     integer[],  -- the number of probable duplicates sent without a payload
    p_repeats      boolean[],  -- an id may occur twice in the segment
    -- Flattened over the segments:
    p_hashes       uuid[],
    p_ttls         bigint[],   -- one per hash, 0 for none; or empty
    p_withheld_hashes uuid[],
    p_part_bytes   integer[],  -- in p_data
    p_part_size    integer[],  -- as served
    p_part_batches integer[],
    p_part_span    integer[],  -- offsets consumed
    p_part_records integer[],
    p_part_max_ts  bigint[],
    p_part_pid     bigint[],   -- producer id, or -1
    p_part_epoch   integer[],
    p_part_seq     integer[],  -- base sequence
    p_part_seqs    integer[],  -- sequence numbers consumed
    p_part_answer  bigint[],   -- the offset to report if all its records were duplicates, or -2 for none; else -1
    -- Ids in the form of generated ids: segment and position (both from 1), and halves:
    p_uid_segment  integer[],
    p_uid_index    integer[],
    p_uid_hi       bigint[],
    p_uid_lo       bigint[],
    -- Offset ranges below p_verified that may hold some of the ids. They ascend by segment and offset, and are disjoint:
    p_span_segment integer[],
    p_span_from    bigint[],
    p_span_to      bigint[],
    p_span_hits    integer[],  -- the index of the span's last element in p_span_ids
    p_span_ids     integer[],  -- positions (from 1) among the segment's hashes, then its withheld ids
    p_as_of        bigint,     -- p_verified is void before this time, in Unix microseconds
    p_follows      integer[] DEFAULT '{}',  -- parts (from 1) that must not be their producer's first
    p_part_txn     bytea[] DEFAULT '{}',    -- per part, its transactional id or ''; or empty
    p_count        integer[] DEFAULT '{}'   -- per segment, the assumed partition count or 0; or empty
) RETURNS TABLE (
    segment        integer,    -- from 1
    status         smallint,
    base_offset    bigint,
    end_offset     bigint,
    next_offset    bigint,     -- of the partition, after the call
    log_start      bigint,
    window_seconds integer,
    created_at     timestamptz,
    part_verdicts  smallint[],
    part_offsets   bigint[],
    dup_index      integer[],  -- positions, as in p_span_ids
    dup_offset     bigint[],   -- of the original
    dup_hi         bigint[],   -- its message id; both halves are 0 if it was deleted
    dup_lo         bigint[],
    dup_compacted  boolean,    -- compaction may have removed originals
    open_from      bigint,     -- as in log_txns; valid if next_offset is not null
    last_abort     bigint,
    -- Null unless some original is in another partition:
    dup_partition  bigint[],
    dup_name       text[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_short   CONSTANT bigint := 16384;  -- this many comparisons cost about as much as starting a probe
    -- Statuses.
    c_stored       CONSTANT smallint := 0;
    c_already      CONSTANT smallint := 1;
    c_duplicates   CONSTANT smallint := 2;
    c_changed      CONSTANT smallint := 3;
    c_gone         CONSTANT smallint := 4;
    c_busy         CONSTANT smallint := 5;
    c_empty        CONSTANT smallint := 6;
    c_held         CONSTANT smallint := 8;
    -- Part verdicts.
    c_kept         CONSTANT smallint := 0;
    c_resend       CONSTANT smallint := 1;
    c_out_of_order CONSTANT smallint := 2;
    c_inside_txn   CONSTANT smallint := 8;

    v_locked  bigint[];
    v_now     timestamptz;
    v_wrote   boolean := false;
    v_rows    append_row_2[]; -- inserted together at the end
    -- Parts, hashes, withheld ids and bytes of the earlier segments.
    v_part    integer := 0;
    v_hash    integer := 0;
    v_held    integer := 0;
    v_at_data integer := 0;
    -- The partition.
    v_pid     bigint;
    v_queue   bigint;
    v_wide    boolean;        -- dedup_queue_wide
    v_completed boolean;      -- dedup_until_completed
    v_txns_start bigint;
    v_max_ids bigint;
    v_source  text;
    v_partitions integer;
    v_mirrored boolean;
    v_newest  timestamptz;
    v_max_ts  bigint;
    v_total   bigint;         -- bytes written before
    -- The segment.
    s         integer;        -- its position, from 1
    v_n       integer;        -- parts
    v_kept    integer;        -- parts to store
    v_bytes   integer;
    v_records integer;
    v_size    integer;
    v_answered boolean;       -- a kept part has a p_part_answer
    v_at      bigint;         -- the offset of the next kept part
    v_header  bytea;
    v_data    bytea;
    v_hashes  uuid[];
    v_ttls    bigint[];
    -- The duplicate search.
    v_ids     uuid[];
    v_from    bigint;
    v_probe   boolean;
    v_spans   boolean;
    v_in      bigint[];       -- the partitions of the originals; null stands for v_pid
    v_holders bigint[];
    v_waiting integer[];
    -- The result of append_claim, which serves all segments.
    v_claimed boolean;
    v_originals dedup_original[];
    v_busy    integer[];
    -- The running state of the segment's producers.
    v_pids    bigint[];
    v_states  producers[];
    v_state   producers;
    v_i       integer;
    v_first   integer;        -- the part's sequence numbers
    v_last    integer;
    v_checked record;
    v_count   integer;        -- batches remembered
    v_verdict smallint;
    -- Transactions.
    v_txn_v2  boolean;
    v_opens   bigint;
    v_opened  transaction_partitions[];  -- kept parts of transactions that had no first offset
    v_txn_ids boolean;        -- a kept part may have ids of a transaction
    v_txn_offsets   bigint[];
    v_txn_producers bigint[];
BEGIN
    IF p_wait THEN
        v_locked := ARRAY(SELECT p.id FROM log_partitions p WHERE p.id = ANY (p_partition)
                          ORDER BY p.id FOR NO KEY UPDATE);
    ELSE
        v_locked := ARRAY(SELECT p.id FROM log_partitions p WHERE p.id = ANY (p_partition)
                          ORDER BY p.id FOR NO KEY UPDATE SKIP LOCKED);
    END IF;
    v_now := clock_timestamp();

    -- The partitions are distinct, so no iteration changes what a later one reads.
    FOR s, v_pid, v_queue, log_start, v_txns_start, window_seconds, v_max_ids, v_source, v_wide, v_completed, v_partitions, v_mirrored,
        next_offset, v_newest, v_max_ts, v_total, open_from, last_abort IN
        SELECT u.i::integer, u.id, p.*, COALESCE(t.end_offset + 1, 0), t.created_at, COALESCE(t.max_timestamp, -1),
               COALESCE(t.total_size, 0), t.open_from, t.last_abort
          FROM unnest(p_partition) WITH ORDINALITY u(id, i)
          LEFT JOIN LATERAL (SELECT y.queue_id, y.start_offset, y.txns_start, q.dedup_window_seconds, q.dedup_max_ids, q.dedup_source,
                                    q.dedup_queue_wide, q.dedup_until_completed, q.partitions, q.mirrored
                               FROM log_partitions y
                              CROSS JOIN LATERAL (SELECT x.dedup_window_seconds, x.dedup_max_ids, x.dedup_source, x.dedup_queue_wide,
                                                         x.dedup_until_completed, x.partitions, x.mirrored, x.deleted_at
                                                    FROM queues x WHERE x.id = y.queue_id LIMIT 1) q
                              WHERE y.id = u.id AND q.deleted_at IS NULL LIMIT 1) p ON true
          LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.max_timestamp, x.total_size, x.open_from, x.last_abort
                               FROM log_txns x WHERE x.partition_id = u.id
                              ORDER BY x.end_offset DESC LIMIT 1) t ON true
         ORDER BY u.i
    LOOP
        segment := s;
        v_n := p_parts[s];
        v_bytes := 0;
        FOR k IN v_part + 1 .. v_part + v_n LOOP
            v_bytes := v_bytes + p_part_bytes[k];
        END LOOP;

        IF log_start IS NULL THEN
            status := c_gone; next_offset := NULL;
        ELSIF v_pid <> ALL (v_locked) THEN
            status := c_busy; next_offset := NULL;
        ELSIF v_mirrored THEN
            status := c_changed;
        ELSE
            -- 1 Find an earlier attempt of this call.
            IF next_offset > p_known[s] THEN
                SELECT t.base_offset, t.end_offset, t.created_at, t.part_verdicts, t.part_offsets
                  INTO base_offset, end_offset, created_at, part_verdicts, part_offsets
                  FROM log_txns t
                 WHERE t.partition_id + 0 = v_pid AND t.end_offset >= p_known[s]
                   AND t.id_hi = p_id_hi[s] AND t.id_lo = p_id_lo[s]
                 ORDER BY t.end_offset LIMIT 1;
                IF FOUND THEN
                    status := c_already;
                    IF part_verdicts IS NULL THEN
                        v_at := base_offset;
                        FOR k IN v_part + 1 .. v_part + v_n LOOP
                            part_verdicts := part_verdicts || c_kept;
                            part_offsets := part_offsets || v_at;
                            v_at := v_at + p_part_span[k];
                        END LOOP;
                    END IF;
                END IF;
            END IF;
        END IF;

        IF status IS NULL THEN
            -- 2 Check each part against its transaction and its producer.
            v_at := next_offset;
            v_kept := 0;
            v_answered := false;
            v_records := 0;
            v_size := 0;
            v_pids := '{}';
            v_states := '{}';
            FOR k IN v_part + 1 .. v_part + v_n LOOP
                v_verdict := c_kept;
                IF p_part_txn[k] <> '' THEN
                    SELECT c.* INTO v_verdict, v_txn_v2, v_opens
                      FROM append_txn_check(v_pid, p_part_txn[k], p_part_pid[k], p_part_epoch[k]) c;
                ELSIF p_part_pid[k] >= 0 AND (open_from IS NOT NULL OR v_opened IS NOT NULL) THEN
                    IF p_part_pid[k] IN (SELECT x.producer_id FROM transaction_partitions x
                                          WHERE x.partition_id = v_pid AND x.first_offset >= append.open_from
                                         UNION ALL SELECT o.producer_id FROM unnest(v_opened) o) THEN
                        v_verdict := c_inside_txn;
                    END IF;
                END IF;
                IF p_part_pid[k] >= 0 AND v_verdict = c_kept THEN
                    v_i := array_position(v_pids, p_part_pid[k]);
                    IF v_i IS NOT NULL THEN
                        v_state := v_states[v_i];
                    ELSE
                        SELECT * INTO v_state FROM producers r
                         WHERE r.partition_id = v_pid AND r.producer_id = p_part_pid[k]
                         ORDER BY r.end_offset DESC LIMIT 1;
                        IF NOT FOUND THEN
                            v_state := ROW(v_pid, p_part_pid[k], NULL, p_part_epoch[k], '{}', '{}', '{}', NULL);
                        END IF;
                        v_pids := v_pids || p_part_pid[k];
                        v_states := v_states || v_state;
                        v_i := cardinality(v_pids);
                    END IF;
                    v_first := p_part_seq[k];
                    v_last := ((v_first::bigint + p_part_seqs[k] - 1) & 2147483647)::integer;
                    v_count := cardinality(v_state.first_seqs);
                    -- The batch that directly follows its producer's newest one needs no further check.
                    IF p_part_epoch[k] <> v_state.epoch OR v_first::bigint - 1 <> v_state.last_seqs[v_count] OR v_first = ANY (v_state.first_seqs) THEN
                        v_checked := append_sequence_check(v_state, p_part_epoch[k], v_first, v_last);
                        v_verdict := v_checked.verdict;
                        IF v_verdict = c_resend THEN
                            part_offsets := part_offsets || v_checked.base_offset;
                        ELSIF p_part_epoch[k] > v_state.epoch THEN
                            v_state := ROW(v_pid, v_state.producer_id, v_state.end_offset, p_part_epoch[k], '{}', '{}', '{}', NULL);
                        END IF;
                    ELSIF v_count = 0 AND (k = ANY (p_follows) OR p_part_txn[k] <> '' AND v_txn_v2 AND v_first <> 0) THEN
                        v_verdict := c_out_of_order;
                        v_pids[v_i] := -1;  -- the producer stays unknown
                    END IF;
                    IF v_verdict = c_kept THEN
                        v_states[v_i] := ROW(v_pid, v_state.producer_id, v_state.end_offset, v_state.epoch,
                            v_state.first_seqs[v_count - 3 :] || v_first,  -- the last five batches
                            v_state.last_seqs[v_count - 3 :] || v_last,
                            v_state.base_offsets[v_count - 3 :] || CASE WHEN p_part_answer[k] <> -1 THEN GREATEST(p_part_answer[k], -1) ELSE v_at END,
                            v_now)::producers;
                        -- A part of only duplicates writes no row that could record an open transaction.
                        IF p_part_txn[k] <> '' AND p_part_records[k] > 0 THEN
                            v_txn_ids := v_source <> 'none' AND p_hashed[s] > 0;
                            IF v_opens IS NOT NULL THEN
                                v_opened := v_opened || ROW(p_part_pid[k], v_opens, v_pid, v_at)::transaction_partitions;
                            END IF;
                        END IF;
                    END IF;
                END IF;
                part_verdicts := part_verdicts || v_verdict;
                IF v_verdict = c_kept THEN
                    part_offsets := part_offsets || CASE WHEN p_part_answer[k] <> -1 THEN GREATEST(p_part_answer[k], -1) ELSE v_at END;
                    v_at := v_at + p_part_span[k];
                    v_kept := v_kept + 1;
                    v_answered := v_answered OR p_part_answer[k] <> -1;
                    v_records := v_records + p_part_records[k];
                    v_size := v_size + p_part_size[k];
                    v_max_ts := GREATEST(v_max_ts, p_part_max_ts[k]);
                ELSIF v_verdict <> c_resend THEN
                    part_offsets := part_offsets || (-1)::bigint;
                END IF;
            END LOOP;
            IF v_kept = 0 THEN
                status := c_empty;
            ELSIF window_seconds <> p_window[s] OR p_source[s] <> '' AND p_source[s] <> v_source THEN
                -- 3 The broker prepared the segment under other dedup options.
                status := c_changed;
            END IF;
        END IF;

        IF status IS NULL THEN
            v_hashes := '{}';
            IF p_hashed[s] > 0 THEN
                v_hashes := p_hashes[v_hash + 1 : v_hash + p_hashed[s]];
                IF v_kept < v_n THEN
                    v_hashes := append_kept_hashes(v_hashes, part_verdicts, p_part_span[v_part + 1 : v_part + v_n]);
                END IF;
            END IF;
            IF window_seconds > 0 AND p_hashed[s] + p_withheld[s] > 0 THEN
                -- 4 Search for duplicates. Only this step decides that an id is stored.
                v_ids := v_hashes || p_withheld_hashes[v_held + 1 : v_held + p_withheld[s]];
                v_from := GREATEST(CASE WHEN extract(epoch FROM v_now) * 1000000 < p_as_of THEN -1 ELSE p_verified[s] END,
                                   v_txns_start - 1, next_offset - v_max_ids - 1);
                v_spans := s = ANY (p_span_segment);
                -- For a few ids in a short range, an overlap test is cheaper than starting a probe.
                v_probe := p_repeats[s] OR s = ANY (p_uid_segment);
                IF NOT v_probe AND next_offset - 1 > v_from THEN
                    v_probe := (next_offset - 1 - v_from) * cardinality(v_ids) > c_short
                        OR COALESCE((SELECT true FROM log_txns t
                                      WHERE t.partition_id = v_pid AND t.end_offset > v_from AND t.hashes && v_ids
                                      ORDER BY t.end_offset LIMIT 1), false);
                END IF;
                IF v_wide AND p_hashed[s] > 0 AND v_claimed IS NULL THEN
                    SELECT true, c.* INTO v_claimed, v_originals, v_busy
                      FROM append_claim(p_wait, v_now, s, v_locked, p_partition, p_hashed, p_hashes) c;
                END IF;
                IF v_spans OR v_probe OR v_originals IS NOT NULL THEN
                    SELECT d.* INTO dup_index, dup_offset, dup_hi, dup_lo, v_in, v_holders
                      FROM append_duplicates(v_pid, v_from, next_offset, GREATEST(v_txns_start, next_offset - v_max_ids), log_start,
                               open_from, last_abort, v_completed, v_now, v_now - make_interval(secs => window_seconds), v_ids, s, v_probe, v_spans,
                               v_originals, p_uid_segment, p_uid_index, p_uid_hi, p_uid_lo,
                               p_span_segment, p_span_from, p_span_to, p_span_hits, p_span_ids) d;
                END IF;
                IF v_holders IS NOT NULL OR v_txn_ids THEN
                    IF v_holders IS NOT NULL OR EXISTS (SELECT FROM transaction_waits w WHERE w.queue_id = v_queue) THEN
                        SELECT w.* INTO part_verdicts, v_waiting
                          FROM append_waits(v_queue, v_pid, v_wide, v_ids, dup_index, v_in, dup_offset, v_holders, p_part_span[v_part + 1 : v_part + v_n],
                                              p_part_pid[v_part + 1 : v_part + v_n], p_part_txn[v_part + 1 : v_part + v_n], part_verdicts) w;
                    END IF;
                END IF;
                IF v_waiting IS NOT NULL OR s = ANY (v_busy) THEN
                    status := CASE WHEN v_waiting IS NULL THEN c_busy ELSE c_held END;
                    dup_index := v_waiting; dup_offset := NULL; dup_hi := NULL; dup_lo := NULL;
                ELSIF dup_index IS NOT NULL OR p_withheld[s] > 0 THEN
                    dup_compacted := EXISTS (SELECT FROM log_compactions c WHERE c.partition_id = ANY (COALESCE(v_in, ARRAY[v_pid])));
                    IF v_pid <> ANY (v_in) THEN
                        dup_partition := v_in;
                        dup_name := ARRAY(SELECT COALESCE((SELECT y.name FROM log_partitions y WHERE y.id = u.id), '')
                                            FROM unnest(v_in) WITH ORDINALITY u(id, i) ORDER BY u.i);
                    END IF;
                    -- A withheld message that is new must be sent after all, in its original position.
                    IF p_withheld[s] <> COALESCE(cardinality(dup_index), 0) OR dup_index[1] <= p_hashed[s] THEN
                        status := c_duplicates;
                    END IF;
                END IF;
            END IF;
        END IF;

        IF status IS NULL AND p_count[s] <> 0 AND p_count[s] <> v_partitions THEN
            -- This follows the search, so that a retry routed by an earlier count finds its original.
            status := c_changed;
        ELSIF status IS NULL THEN
            -- 5 Write.
            v_header := p_header[s];
            IF p_hashed[s] > 0 AND cardinality(p_ttls) > 0 THEN
                v_ttls := p_ttls[v_hash + 1 : v_hash + p_hashed[s]];
            END IF;
            IF v_kept < v_n THEN
                v_data := substr(p_data, v_at_data + 1, v_bytes);
                SELECT c.* INTO v_header, v_data, v_hashes, v_ttls
                  FROM append_cut(part_verdicts, p_part_bytes[v_part + 1 : v_part + v_n], p_part_batches[v_part + 1 : v_part + v_n],
                                    p_part_span[v_part + 1 : v_part + v_n], v_header, v_data, v_hashes, v_ttls) c;
                IF v_claimed AND v_wide AND window_seconds > 0 THEN
                    PERFORM append_claims_move(v_queue, v_pid, next_offset, v_hashes);
                END IF;
            END IF;
            IF v_txn_ids THEN
                FOR k IN 1 .. v_n LOOP
                    CONTINUE WHEN part_verdicts[k] <> c_kept OR p_part_records[v_part + k] = 0;
                    v_txn_offsets := v_txn_offsets || part_offsets[k];
                    v_txn_producers := v_txn_producers || CASE WHEN p_part_txn[v_part + k] <> '' THEN p_part_pid[v_part + k] ELSE -1 END;
                END LOOP;
            END IF;
            base_offset := next_offset;
            end_offset := v_at - 1;
            next_offset := v_at;
            created_at := GREATEST(v_now, v_newest);
            IF v_opened IS NOT NULL THEN
                open_from := append_txn_open(v_opened, open_from);
            END IF;
            IF v_records > 0 THEN
                v_rows := array_append(v_rows, ROW(v_pid, end_offset, base_offset, created_at, v_max_ts, v_total + v_size,
                    p_id_hi[s], p_id_lo[s], v_records, v_size, v_at_data + 1, v_bytes, v_header, v_data, v_hashes,
                    CASE WHEN cardinality(v_ttls) > 0 THEN v_ttls END,
                    CASE WHEN v_kept < v_n OR v_answered THEN part_verdicts END,
                    CASE WHEN v_kept < v_n OR v_answered THEN part_offsets END, open_from, last_abort,
                    v_queue, v_txn_offsets, v_txn_producers)::append_row_2);
            END IF;
            FOR j IN 1 .. cardinality(v_pids) LOOP
                v_state := v_states[j];
                CONTINUE WHEN v_state.updated_at IS DISTINCT FROM v_now;
                IF v_state.end_offset IS NULL THEN
                    INSERT INTO producers AS r VALUES (v_pid, v_state.producer_id, producer_key(end_offset), v_state.epoch,
                        v_state.first_seqs, v_state.last_seqs, v_state.base_offsets, v_now);
                ELSE
                    UPDATE producers AS r
                       SET end_offset = producer_key(append.end_offset), epoch = v_state.epoch, first_seqs = v_state.first_seqs,
                           last_seqs = v_state.last_seqs, base_offsets = v_state.base_offsets, updated_at = v_now
                     WHERE r.partition_id = v_pid AND r.producer_id = v_state.producer_id
                       AND r.end_offset = v_state.end_offset;
                END IF;
            END LOOP;
            status := c_stored;
            v_wrote := true;
        END IF;

        RETURN NEXT;
        -- PL/pgSQL prepares each expression once per transaction, so a lone segment skips the rest.
        EXIT WHEN s = cardinality(p_partition);
        status := NULL; base_offset := NULL; end_offset := NULL; created_at := NULL;
        part_verdicts := NULL; part_offsets := NULL;
        dup_index := NULL; dup_offset := NULL; dup_hi := NULL; dup_lo := NULL; dup_compacted := NULL;
        dup_partition := NULL; dup_name := NULL; v_in := NULL; v_holders := NULL; v_waiting := NULL;
        v_opened := NULL; v_data := NULL; v_ttls := NULL; v_txn_ids := NULL; v_txn_offsets := NULL; v_txn_producers := NULL;
        v_part := v_part + v_n;
        v_at_data := v_at_data + v_bytes;
        v_hash := v_hash + p_hashed[s];
        v_held := v_held + p_withheld[s];
    END LOOP;
    IF v_rows IS NOT NULL THEN
        INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                                  leader_epoch, records, size, header, data)
        SELECT r.partition_id, r.end_offset, r.base_offset, r.created_at, r.max_timestamp, r.total_size,
               p_epoch, r.records, r.size, r.header, COALESCE(r.cut_data, substr(p_data, r.data_from, r.data_bytes))
          FROM unnest(v_rows) r;
        INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                              id_hi, id_lo, hashes, ttls, part_verdicts, part_offsets, open_from, last_abort, queue_id, txn_offsets, txn_producers)
        SELECT r.partition_id, r.end_offset, r.base_offset, r.created_at, r.max_timestamp, r.total_size,
               r.id_hi, r.id_lo, r.hashes, r.ttls, r.part_verdicts, r.part_offsets, r.open_from, r.last_abort, r.queue_id, r.txn_offsets, r.txn_producers
          FROM unnest(v_rows) r;
    END IF;
    IF NOT v_wrote AND current_setting('synchronous_standby_names') = '' THEN
        -- Nothing was stored, and all that was read is on disk, so skip the WAL flush.
        -- With a standby it may not be replicated yet, and this commit must wait.
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
END
$$;
