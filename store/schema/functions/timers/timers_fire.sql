-- timers_fire stores the messages of due timers. Each timer is deleted in the same
-- commit, so it fires once however many brokers try. A repeating timer instead moves to the time
-- p_next, and gets the message id p_next_hi, p_next_lo. No other call then finds it under the old id.
--
-- p_queue, p_key, p_hi and p_lo identify the timers and their message ids. The other
-- parameters hold one segment of one message per timer, as for append, in ascending
-- partition, and within one by due time. p_uid_hi and p_uid_lo are null for ordinary ids.
-- p_hash is nil for a message without an id, and p_ttl is 0 for the queue's window.
--
-- It returns one row of append per timer. The status is null if the timer is deleted,
-- rescheduled, not due or locked. Statuses 0, 1 and 2 delete or move the timer. To keep their order, a
-- partition's later timers get null after a locked one, and status 5 after any other status.
--
-- Locks: timers, skipped if locked; then partitions. The lock on a timer is one that the poll does
-- not skip, so another broker cannot overtake it with later timers. Rows of dedup_index are locked in
-- the order of the timers. The call therefore waits for them only briefly, and only once.
-- Indexes: timers_pkey and those of append.
CREATE FUNCTION timers_fire(
    p_queue     text[],
    p_key       text[],
    p_hi        bigint[],
    p_lo        bigint[],
    p_epoch     integer,
    p_partition bigint[],
    p_known     bigint[],
    p_window    integer[],
    p_verified  bigint[],
    p_header    bytea[],
    p_data      bytea[],
    p_hash      uuid[],
    p_bytes     integer[],
    p_size      integer[],
    p_max_ts    bigint[],
    p_uid_hi    bigint[],
    p_uid_lo    bigint[],
    p_span_segment integer[],
    p_span_from    bigint[],
    p_span_to      bigint[],
    p_as_of        bigint,
    p_count        integer[],
    p_source       text[],
    p_ttl          bigint[],
    p_next         timestamptz[],  -- null for a timer that fires once
    p_next_hi      bigint[],
    p_next_lo      bigint[],
    p_wait_ms      bigint     -- for a locked partition, whose timers then get status 5; null for the session's limit
) RETURNS TABLE (
    segment        integer,
    status         smallint,
    base_offset    bigint,
    end_offset     bigint,
    next_offset    bigint,
    log_start      bigint,
    window_seconds integer,
    created_at     timestamptz,
    open_from      bigint,
    last_abort     bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    -- Statuses of append.
    c_done CONSTANT smallint[] := '{0, 1, 2}';
    c_busy CONSTANT smallint := 5;

    c_nil  CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_ours integer[];
    v_done integer[] := '{}';
    v_s    integer;
    v_left bigint;       -- the latest partition in which another call has a timer
    v_locked  bigint[];  -- the partitions of v_ours, as far as they can be written
    v_timeout text := current_setting('lock_timeout');
BEGIN
    FOR s IN 1 .. cardinality(p_partition) LOOP
        CONTINUE WHEN p_partition[s] = v_left;
        PERFORM FROM timers y
          WHERE y.queue = p_queue[s] AND y.timer_key = p_key[s] AND y.id_hi = p_hi[s] AND y.id_lo = p_lo[s]
            AND COALESCE(y.keyed_due_at, y.due_at) <= clock_timestamp() AND (y.txn = '') = (p_next[s] IS NOT NULL)
            FOR NO KEY UPDATE SKIP LOCKED;
        IF FOUND THEN
            v_ours := v_ours || s;
            v_locked := v_locked || p_partition[s];
        ELSIF EXISTS (SELECT FROM timers y WHERE y.queue = p_queue[s] AND y.timer_key = p_key[s] AND y.id_hi = p_hi[s] AND y.id_lo = p_lo[s]) THEN
            v_left := p_partition[s];
        END IF;
    END LOOP;
    IF v_ours IS NOT NULL THEN
        BEGIN
            PERFORM set_config('lock_timeout', COALESCE(p_wait_ms::text, v_timeout), true);
            PERFORM FROM log_partitions p WHERE p.id = ANY (v_locked) ORDER BY p.id FOR NO KEY UPDATE;
            PERFORM set_config('lock_timeout', v_timeout, true);
        EXCEPTION WHEN lock_not_available THEN
            -- Decide once per partition, so that no timer overtakes an earlier one.
            v_locked := ARRAY(SELECT p.id FROM log_partitions p WHERE p.id = ANY (v_locked)
                              ORDER BY p.id FOR NO KEY UPDATE SKIP LOCKED);
        END;
    END IF;
    FOR s IN 1 .. cardinality(p_partition) LOOP
        segment := s;
        status := NULL;
        IF s = ANY (v_ours) AND p_partition[s] <> ALL (v_locked) THEN
            status := c_busy; next_offset := NULL;
        ELSIF s = ANY (v_ours) THEN
            SELECT a.status, a.base_offset, a.end_offset, a.next_offset, a.log_start, a.window_seconds, a.created_at, a.open_from, a.last_abort
              INTO status, base_offset, end_offset, next_offset, log_start, window_seconds, created_at, open_from, last_abort
              FROM append(
                     p_epoch => p_epoch, p_wait => false, p_partition => p_partition[s:s], p_known => p_known[s:s],
                     p_id_hi => p_hi[s:s], p_id_lo => p_lo[s:s], p_window => p_window[s:s], p_source => p_source[s:s],
                     p_verified => p_verified[s:s], p_header => p_header[s:s], p_data => p_data[s],
                     p_parts => '{1}', p_hashed => ARRAY[num_nonnulls(NULLIF(p_hash[s], c_nil))], p_withheld => '{0}', p_repeats => '{f}',
                     p_hashes => array_remove(p_hash[s:s], c_nil), p_ttls => array_remove(p_ttl[s:s], 0::bigint),
                     p_withheld_hashes => '{}', p_part_bytes => p_bytes[s:s], p_part_size => p_size[s:s], p_part_batches => '{1}',
                     p_part_span => '{1}', p_part_records => '{1}', p_part_max_ts => p_max_ts[s:s], p_part_pid => '{-1}',
                     p_part_epoch => '{0}', p_part_seq => '{0}', p_part_seqs => '{1}', p_part_answer => '{-1}',
                     p_uid_segment => CASE WHEN p_uid_hi[s] IS NULL THEN '{}' ELSE '{1}'::integer[] END,
                     p_uid_index => CASE WHEN p_uid_hi[s] IS NULL THEN '{}' ELSE '{1}'::integer[] END,
                     p_uid_hi => CASE WHEN p_uid_hi[s] IS NULL THEN '{}' ELSE p_uid_hi[s:s] END,
                     p_uid_lo => CASE WHEN p_uid_hi[s] IS NULL THEN '{}' ELSE p_uid_lo[s:s] END,
                     p_span_segment => ARRAY(SELECT 1 FROM unnest(p_span_segment) u WHERE u = s),
                     p_span_from => ARRAY(SELECT f FROM unnest(p_span_segment, p_span_from) u(g, f) WHERE u.g = s),
                     p_span_to => ARRAY(SELECT f FROM unnest(p_span_segment, p_span_to) u(g, f) WHERE u.g = s),
                     p_span_hits => ARRAY(SELECT (row_number() OVER ())::integer FROM unnest(p_span_segment) u WHERE u = s),
                     p_span_ids => ARRAY(SELECT 1 FROM unnest(p_span_segment) u WHERE u = s), p_as_of => p_as_of,
                     p_count => p_count[s:s]) a;
            IF status = ANY (c_done) THEN
                v_done := v_done || s;
            ELSIF status = c_busy THEN
                v_locked := '{}';
            ELSE
                v_locked := array_remove(v_locked, p_partition[s]);
            END IF;
        END IF;
        RETURN NEXT;
    END LOOP;
    -- The poll skips a deleted timer. Deleting last keeps the order if an append fails.
    FOREACH v_s IN ARRAY v_done LOOP
        IF p_next[v_s] IS NULL THEN
            DELETE FROM timers y WHERE y.queue = p_queue[v_s] AND y.timer_key = p_key[v_s];
        ELSE
            UPDATE timers y
               SET id_hi = p_next_hi[v_s], id_lo = p_next_lo[v_s], deliver_at = p_next[v_s], keyed_due_at = p_next[v_s],
                   headers[3] = convert_to(extract(epoch FROM clock_timestamp())::text, 'UTF8'), attempts = 0, last_error = NULL
             WHERE y.queue = p_queue[v_s] AND y.timer_key = p_key[v_s];
        END IF;
    END LOOP;
    -- append turns this off if it stores nothing, but timers may have been deleted or moved.
    PERFORM set_config('synchronous_commit', 'on', true);
END
$$;
