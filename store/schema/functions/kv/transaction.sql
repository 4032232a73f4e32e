-- transaction applies pushes, acks, key-value operations and timer operations atomically.
--
-- p_kv, p_timers and p_acks go to kv_apply, timers_apply and transaction_acks; the first
-- two may be null. p_new is an array of {segment, queue, name}: that segment (from 1, with
-- a null p_partition) needs a new partition, and a new queue if there is none. The other
-- parameters are segments for append, in ascending partition with new partitions last.
--
-- The result is an object with a status. Only "committed" has written anything.
--   committed  with segments (times in microseconds), kv, timers and acks
--   duplicate  dups lists the stored ids: segment and index (from 1), offset, message id, and
--              the original's partition if it is another
--   held       an id must wait for a Kafka transaction
--   ack        entry number ack (from 0) was refused; verdict is as in transaction_acks
--   kv         a required operation did not apply; kv is the result of kv_apply
--   timer      another transaction holds the timer of operation number locked (from 0)
--   window     a segment assumed other dedup options or another partition count, or repeats an id
--              of another segment in a queue with dedup_queue_wide
--   gone       a segment's partition or queue is deleted
--   stale      a new partition already exists or cannot be created
-- With held, window and gone, the array "at" has the number of the segment. "duplicate" takes precedence over "ack", "ack" over
-- "held", and "held" over "kv". A retry with the same p_call returns the result of the attempt that committed. With p_repeat,
-- the results duplicate, ack and kv are stored too, for the reason given in kv_call.
--
-- Locks: the call's advisory lock, keys, timers, growing queues by name, partitions, cursors, dead_segments, dedup_index, then
-- the cluster row.
CREATE FUNCTION transaction(
    p_call            uuid,
    p_repeat          boolean,
    p_kv              jsonb,
    p_timers          jsonb,
    p_acks            jsonb,
    p_acked_max       integer,
    p_new             jsonb,
    p_epoch           integer,
    p_partition       bigint[],
    p_known           bigint[],
    p_id_hi           bigint[],
    p_id_lo           bigint[],
    p_window          integer[],
    p_source          text[],
    p_verified        bigint[],
    p_header          bytea[],
    p_data            bytea,
    p_parts           integer[],
    p_hashed          integer[],
    p_withheld        integer[],
    p_repeats         boolean[],
    p_hashes          uuid[],
    p_ttls            bigint[],
    p_withheld_hashes uuid[],
    p_part_bytes      integer[],
    p_part_size       integer[],
    p_part_batches    integer[],
    p_part_span       integer[],
    p_part_records    integer[],
    p_part_max_ts     bigint[],
    p_part_pid        bigint[],
    p_part_epoch      integer[],
    p_part_seq        integer[],
    p_part_seqs       integer[],
    p_part_answer     bigint[],
    p_uid_segment     integer[],
    p_uid_index       integer[],
    p_uid_hi          bigint[],
    p_uid_lo          bigint[],
    p_span_segment    integer[],
    p_span_from       bigint[],
    p_span_to         bigint[],
    p_span_hits       integer[],
    p_span_ids        integer[],
    p_as_of           bigint,
    p_count           integer[]
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    -- Statuses of append.
    c_stored    CONSTANT integer[] := '{0, 1}';
    c_duplicate CONSTANT integer := 2;
    c_outdated  CONSTANT integer[] := '{3, 5}';
    c_held      CONSTANT integer := 8;

    v_answer  jsonb := call_begin(p_call);
    v_part    bigint[] := p_partition;
    v_kv      jsonb;
    v_timers  jsonb;
    v_segments jsonb := '[]';
    v_dups    jsonb := '[]';
    v_acks    jsonb := '[]';
    v_refused jsonb;    -- the first refused ack
    v_held    integer;  -- a segment
    v_status  text;     -- the reason for a rollback
    v_queue   queues;
    v_grown   bigint[] := '{}';
    v_id      bigint;
    n         record;
    a         record;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    BEGIN
        IF p_kv IS NOT NULL THEN
            v_kv := kv_apply(p_kv);
        END IF;
        IF p_timers IS NOT NULL THEN
            v_timers := timers_apply(p_timers);
            IF v_timers -> 'locked' IS NOT NULL THEN
                v_status := 'timer';
                RAISE EXCEPTION USING ERRCODE = 'QT001';
            END IF;
        END IF;

        FOR n IN SELECT x.* FROM jsonb_to_recordset(p_new) AS x(segment integer, queue text, name text)
                  ORDER BY x.queue COLLATE "C", x.segment
        LOOP
            LOOP
                PERFORM queue_insert(n.queue);
                SELECT q.* INTO v_queue FROM queues q WHERE q.name = n.queue AND q.deleted_at IS NULL FOR NO KEY UPDATE;
                EXIT WHEN FOUND;  -- retry if it was deleted between the two statements
            END LOOP;
            v_id := CASE WHEN NOT v_queue.fixed THEN (partitions_insert(v_queue.id, ARRAY[n.name]))[1] END;
            IF v_id IS NULL THEN
                v_status := 'stale';
                RAISE EXCEPTION USING ERRCODE = 'QT001';
            END IF;
            v_part[n.segment] := v_id;
            v_grown := v_grown || v_queue.id;
        END LOOP;

        -- The acks precede the append, so that a job can push its own id again under dedup_until_completed.
        IF p_acks <> '[]' THEN
            IF cardinality(v_part) > 0 THEN
                PERFORM FROM log_partitions p WHERE p.id = ANY (v_part) ORDER BY p.id FOR NO KEY UPDATE;
            END IF;
            SELECT x.results, x.refused INTO v_acks, v_refused FROM transaction_acks(p_acks, p_acked_max) x;
        END IF;

        IF cardinality(v_part) > 0 THEN
            FOR a IN SELECT x.* FROM append(
                p_epoch => p_epoch, p_wait => true, p_partition => v_part,
                p_known => p_known, p_id_hi => p_id_hi, p_id_lo => p_id_lo, p_window => p_window, p_source => p_source,
                p_verified => p_verified, p_header => p_header, p_data => p_data, p_parts => p_parts,
                p_hashed => p_hashed, p_withheld => p_withheld, p_repeats => p_repeats, p_hashes => p_hashes, p_ttls => p_ttls,
                p_withheld_hashes => p_withheld_hashes, p_part_bytes => p_part_bytes, p_part_size => p_part_size, p_part_batches => p_part_batches,
                p_part_span => p_part_span, p_part_records => p_part_records, p_part_max_ts => p_part_max_ts,
                p_part_pid => p_part_pid, p_part_epoch => p_part_epoch, p_part_seq => p_part_seq,
                p_part_seqs => p_part_seqs, p_part_answer => p_part_answer, p_uid_segment => p_uid_segment,
                p_uid_index => p_uid_index, p_uid_hi => p_uid_hi, p_uid_lo => p_uid_lo,
                p_span_segment => p_span_segment, p_span_from => p_span_from, p_span_to => p_span_to,
                p_span_hits => p_span_hits, p_span_ids => p_span_ids, p_as_of => p_as_of, p_count => p_count) x
            LOOP
                IF a.status = ANY (c_stored) THEN
                    v_segments := v_segments || jsonb_build_object('partition', v_part[a.segment], 'base', a.base_offset,
                        'end', a.end_offset, 'next', a.next_offset, 'start', a.log_start, 'open', a.open_from, 'abort', a.last_abort,
                        'created', (extract(epoch FROM a.created_at) * 1000000)::bigint,
                        'hi', p_id_hi[a.segment], 'lo', p_id_lo[a.segment]);
                ELSIF a.status = c_duplicate THEN
                    v_status := COALESCE(v_status, 'duplicate');
                    v_dups := v_dups || (
                        SELECT jsonb_agg(jsonb_build_object('segment', a.segment, 'index', u.i, 'offset', u.o, 'hi', u.hi, 'lo', u.lo,
                                                            'partition', u.partition, 'name', u.name))
                          FROM unnest(a.dup_index, a.dup_offset, a.dup_hi, a.dup_lo, a.dup_partition, a.dup_name) u(i, o, hi, lo, partition, name));
                ELSIF a.status = c_held THEN
                    v_held := COALESCE(v_held, a.segment);
                ELSE
                    v_status := CASE WHEN a.status = ANY (c_outdated) THEN 'window' ELSE 'gone' END;
                    v_segments := jsonb_build_array(a.segment);
                    RAISE EXCEPTION USING ERRCODE = 'QT001';
                END IF;
            END LOOP;
            IF v_status IS NOT NULL OR v_held IS NOT NULL AND v_refused IS NULL THEN
                v_status := COALESCE(v_status, 'held');
                RAISE EXCEPTION USING ERRCODE = 'QT001';
            END IF;
        END IF;

        IF v_refused IS NOT NULL THEN
            v_status := 'ack';
            RAISE EXCEPTION USING ERRCODE = 'QT001';
        END IF;

        IF v_kv ->> 'lost' IS NOT NULL THEN
            v_status := 'kv';
            RAISE EXCEPTION USING ERRCODE = 'QT001';
        END IF;

        IF v_grown <> '{}' THEN
            PERFORM partitions_announce(g.id) FROM (SELECT DISTINCT unnest(v_grown)) g(id);
        END IF;
        v_answer := jsonb_build_object('status', 'committed', 'segments', v_segments, 'kv', v_kv, 'timers', v_timers, 'acks', v_acks);
    EXCEPTION WHEN SQLSTATE 'QT001' THEN
        v_answer := jsonb_build_object('status', v_status) || CASE v_status
            WHEN 'duplicate' THEN jsonb_build_object('dups', v_dups)
            WHEN 'held' THEN jsonb_build_object('at', jsonb_build_array(v_held))
            WHEN 'ack' THEN v_refused
            WHEN 'kv' THEN jsonb_build_object('kv', v_kv)
            WHEN 'timer' THEN v_timers
            WHEN 'stale' THEN '{}'
            ELSE jsonb_build_object('at', v_segments) END;
    END;
    IF v_status IS NULL OR p_repeat AND v_status IN ('duplicate', 'ack', 'kv') THEN
        PERFORM call_end(p_call, v_answer);
    ELSIF current_setting('synchronous_standby_names') = '' THEN
        -- Nothing was written: the commit need not wait for the disk. (As in append.)
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
    RETURN v_answer;
END
$$;
