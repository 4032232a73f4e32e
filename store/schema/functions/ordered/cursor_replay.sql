-- cursor_replay is a step of dead_letters_replay. It makes the dead letters p_letters due for their ordered group.
--
-- Locks: the caller holds the cursors'. Indexes: the primary keys.
CREATE FUNCTION cursor_replay(p_letters bigint[], p_group text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
    k     record;
BEGIN
    FOR k IN
        WITH added AS (
            INSERT INTO cursor_replays AS r (partition_id, group_name, record_offset, letter, dead_segment, due_at)
            SELECT l.partition_id, p_group, l.record_offset, l.id, l.segment_end, v_now
              FROM unnest(p_letters) u(id) CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.id = u.id LIMIT 1) l
            RETURNING r.partition_id, r.record_offset
        )
        SELECT a.partition_id AS id, min(a.record_offset) AS lowest FROM added a GROUP BY a.partition_id
    LOOP
        UPDATE cursors c SET replay_from = k.lowest, replay_at = v_now
         WHERE c.partition_id = k.id AND c.group_name = p_group AND (c.replay_from < k.lowest) IS NOT TRUE;
    END LOOP;
END
$$;
