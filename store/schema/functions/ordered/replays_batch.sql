-- replays_batch is claim_batch for a cursor's replays below p_next. The batch has the leading ones that are due, and
-- ends before a last permitted delivery unless that is its first job. messages counts them.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION replays_batch(
    c cursors, p_next bigint, p_max_deliveries integer, p_messages integer, p_bytes bigint, p_first boolean,
    OUT last bigint, OUT messages integer, OUT bytes bigint, OUT delayed_until timestamptz, OUT too_large boolean
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_segment bigint;
    v_size    integer;
    r         cursor_replays;
BEGIN
    messages := 0;
    bytes := 0;
    FOR r IN SELECT x.* FROM cursor_replays x
              WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND x.record_offset >= c.replay_from AND x.record_offset < p_next
              ORDER BY x.record_offset LIMIT p_messages
    LOOP
        delayed_until := r.due_at;
        EXIT WHEN r.due_at > v_now OR messages > 0 AND is_last_delivery(r.deliveries + 1, p_max_deliveries);
        IF r.dead_segment IS DISTINCT FROM v_segment THEN
            SELECT d.size INTO v_size FROM dead_segments d WHERE d.partition_id = c.partition_id AND d.end_offset = r.dead_segment;
            IF bytes + v_size > p_bytes AND NOT (p_first AND last IS NULL) THEN
                too_large := last IS NULL;
                EXIT;
            END IF;
            v_segment := r.dead_segment;
            bytes := bytes + v_size;
        END IF;
        last := r.record_offset;
        messages := messages + 1;
    END LOOP;
END
$$;
