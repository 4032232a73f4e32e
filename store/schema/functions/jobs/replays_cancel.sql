-- replays_cancel turns up to p_replays unfinished replays below p_before back into dead
-- letters, for all groups of a partition, and returns their number. A leased record loses its lock.
--
-- Locks: those of share_lock by group, cursors by group, then the letters in ascending id.
-- Indexes: dead_letters_pending and the primary keys.
CREATE FUNCTION replays_cancel(p_partition bigint, p_before bigint, p_replays integer) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_letters bigint[] := '{}';
    v_group   text;
    v_found   record;
    s         share_progress;
    c         cursors;
BEGIN
    FOR v_group IN
        SELECT g.group_name FROM share_partitions g
         CROSS JOIN LATERAL (SELECT FROM dead_letters l
                              WHERE l.partition_id = p_partition AND l.group_name = g.group_name AND l.replay = 'pending' AND l.record_offset < p_before
                              ORDER BY l.record_offset LIMIT 1) pending
         WHERE g.partition_id = p_partition ORDER BY g.group_name
    LOOP
        EXIT WHEN cardinality(v_letters) = p_replays;
        s := share_lock(p_partition, v_group);
        SELECT array_agg(x.id) AS ids, min(x.record_offset) AS first, max(x.record_offset) AS last INTO v_found
          FROM (SELECT l.id, l.record_offset FROM dead_letters l
                 WHERE l.partition_id = p_partition AND l.group_name = v_group AND l.replay = 'pending' AND l.record_offset < p_before
                 ORDER BY l.record_offset LIMIT p_replays - cardinality(v_letters)) x;
        CONTINUE WHEN s.version IS NULL OR v_found.ids IS NULL;
        v_letters := v_letters || v_found.ids;

        DELETE FROM share_ranges r
         WHERE r.partition_id = p_partition AND r.group_name = v_group AND r.dead_segment IS NOT NULL
           AND r.last_offset BETWEEN v_found.first AND v_found.last;
        PERFORM share_save(share_retries_delete(s, ARRAY(
            SELECT r.ctid FROM share_retries r
             WHERE r.partition_id = p_partition AND r.group_name = v_group AND r.dead_segment IS NOT NULL
               AND r.record_offset BETWEEN v_found.first AND v_found.last)));
    END LOOP;
    FOR c IN SELECT x.* FROM cursors x WHERE x.partition_id = p_partition AND x.replay_from < p_before ORDER BY x.group_name FOR NO KEY UPDATE LOOP
        WITH canceled AS (
            DELETE FROM cursor_replays r WHERE r.ctid = ANY (ARRAY(
                SELECT x.ctid FROM cursor_replays x
                 WHERE x.partition_id = p_partition AND x.group_name = c.group_name AND x.record_offset >= c.replay_from AND x.record_offset < p_before
                 ORDER BY x.record_offset LIMIT p_replays - cardinality(v_letters)))
            RETURNING r.letter
        )
        SELECT v_letters || array_agg(x.letter) INTO v_letters FROM canceled x;
        PERFORM replays_save(c, c.replay_from);
    END LOOP;
    IF v_letters <> '{}' THEN
        PERFORM FROM dead_letters l WHERE l.id = ANY (v_letters) ORDER BY l.id FOR NO KEY UPDATE;
        UPDATE dead_letters l SET replay = NULL WHERE l.id = ANY (v_letters);
    END IF;
    RETURN cardinality(v_letters);
END
$$;
