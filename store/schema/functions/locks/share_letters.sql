-- share_letters removes rejected records and returns them as the argument of
-- dead_letters_add. It takes up to p_ranges ranges and p_records records; null is unlimited.
--
-- A transactional record that needs a letter stays until it is below the last stable offset. It gets no letter if
-- it was aborted, or if it is below the log start, where retention may have deleted the abort. One
-- statement, and so one snapshot, decides all three.
--
-- Locks: the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_letters(s share_progress, p_ranges integer, p_records bigint) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_letters jsonb[] := '{}';
    v_to      bigint;
    r         record;
BEGIN
    FOR r IN
        SELECT x.*, job_error(x.last_error, range_expiries(x, now()) > 0) AS error, p.queue_id, p.start_offset AS log_start,
               x.producer_id IS NOT NULL AND COALESCE(
                   x.producer_id = ANY ((aborted_transactions(s.partition_id, x.last_offset, x.last_offset))[:][1:1]), false) AS aborted
          FROM share_ranges x, log_partitions p
         WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND p.id = s.partition_id
           AND x.last_offset >= s.start_offset AND x.last_offset < s.next_offset AND x.state = 'rejected'
           AND (x.producer_id IS NULL OR NOT x.dead_letter OR x.last_offset < GREATEST(p.start_offset, (
                   SELECT COALESCE(t.open_from, t.end_offset + 1) FROM log_txns t WHERE t.partition_id = s.partition_id
                    ORDER BY t.end_offset DESC LIMIT 1)))
         ORDER BY x.last_offset LIMIT p_ranges
    LOOP
        EXIT WHEN p_records = 0;
        v_to := LEAST(r.last_offset, r.first_offset + p_records - 1);
        p_records := p_records - (v_to - r.first_offset + 1);
        IF v_to < r.last_offset THEN
            UPDATE share_ranges x SET first_offset = v_to + 1
             WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset = r.last_offset;
        ELSE
            DELETE FROM share_ranges x WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset = r.last_offset;
        END IF;
        IF r.reason IS NULL THEN  -- a seek or a deletion also removes records that were yet to be held
            r.dead_letter := CASE exhausted_verdict(s.partition_id, r.dead_letter) WHEN 'dead_letter' THEN true WHEN 'skip' THEN false ELSE r.dead_letter END;
        END IF;
        CONTINUE WHEN r.aborted OR NOT r.dead_letter;
        FOR i IN 0 .. v_to - r.first_offset LOOP
            CONTINUE WHEN r.producer_id IS NOT NULL AND r.first_offset + i < r.log_start;
            v_letters := array_append(v_letters, jsonb_build_object(
                'queue', r.queue_id, 'partition', s.partition_id, 'group', s.group_name, 'offset', r.first_offset + i,
                'deliveries', r.deliveries, 'failures', COALESCE(r.failures, r.deliveries),
                'reason', letter_reason(r.reason, r.deliveries, NULL, r.error)));
        END LOOP;
    END LOOP;
    RETURN to_jsonb(v_letters);
END
$$;
