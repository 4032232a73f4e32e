-- keys_plain_calls returns the calls among p_calls that a fast path may serve under order by key. Such a call completes no
-- record that another waits for, and acquires no record that has to wait. The other parameters are those of share_apply_fast.
--
-- Locks: the caller holds those of share_lock. Indexes: the primary keys, and those of keys_blocked.
CREATE FUNCTION keys_plain_calls(
    p_calls integer[], p_group text, p_partition bigint[], p_first bigint[], p_last bigint[], p_total integer[],
    p_acks integer[], p_ack_last bigint[], p_keys_at integer[], p_keys bigint[]
) RETURNS integer[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_plain   integer[] := '{}';
    v_at      integer;
    v_records integer;
    i         integer;
    s         share_progress;
BEGIN
    FOREACH i IN ARRAY p_calls LOOP
        SELECT x.* INTO s FROM share_progress x WHERE x.partition_id = p_partition[i] AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1;
        IF s.awaited_keys IS NOT NULL THEN
            CONTINUE WHEN EXISTS (SELECT FROM unnest(p_ack_last[p_acks[i] : p_acks[i + 1] - 1]) o WHERE s.awaited_keys && (
                SELECT range_keys(r) FROM share_ranges r WHERE r.partition_id = s.partition_id AND r.group_name = p_group AND r.last_offset = o));
        END IF;
        IF p_total[i] > 0 AND s.next_offset BETWEEN p_first[i] AND p_last[i] THEN
            v_at := p_keys_at[i] + s.next_offset - p_first[i];
            v_records := LEAST(p_total[i], p_last[i] - s.next_offset + 1);
            -- Any new offset will do for all records, since it does not matter which one is blocked.
            CONTINUE WHEN keys_blocked(s, array_fill(s.next_offset, ARRAY[v_records]), p_keys[v_at : v_at + v_records - 1]) <> '{}';
        END IF;
        v_plain := v_plain || i;
    END LOOP;
    RETURN v_plain;
END
$$;
