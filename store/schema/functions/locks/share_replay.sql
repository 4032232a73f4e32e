-- share_replay is a step of dead_letters_replay. It makes the dead letters p_letters due for their share group or unordered group.
-- p_keys has their keys, or is null without order by key.
--
-- Locks: the caller holds those of share_lock. Indexes: those of share_retries_save.
CREATE FUNCTION share_replay(p_letters bigint[], p_keys bigint[], p_group text, p_kind text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_first CONSTANT timestamptz := clock_timestamp() - cardinality(p_letters) * interval '1 microsecond';  -- they are due in their order
    s       share_progress;
    k       record;
BEGIN
    FOR k IN
        WITH added AS (
            INSERT INTO share_retries AS r (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, key)
            SELECT l.partition_id, p_group, l.record_offset, v_first + u.i * interval '1 microsecond', 0, CASE WHEN p_kind = 'unordered' THEN 0 END,
                   l.segment_end, NULLIF(u.key, 0)
              FROM unnest(p_letters, p_keys) WITH ORDINALITY u(id, key, i) CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l
            RETURNING r.partition_id, r.record_offset
        )
        SELECT a.partition_id AS id, count(*) AS records, min(a.record_offset) AS lowest,
               (SELECT p.start_offset FROM log_partitions p WHERE p.id = a.partition_id) AS log_start
          FROM added a GROUP BY a.partition_id
    LOOP
        SELECT x.* INTO s FROM share_progress x WHERE x.partition_id = k.id AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1;
        s.next_offset := GREATEST(s.next_offset, k.log_start);
        s.replayed := true;
        s.retries := s.retries + k.records;
        s.retry_at := LEAST(s.retry_at, v_first);
        s.retry_from := LEAST(s.retry_from, k.lowest);
        PERFORM share_progress_write(share_retries_save(s));
    END LOOP;
END
$$;
