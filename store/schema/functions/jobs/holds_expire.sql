-- holds_expire turns the lowest held jobs below p_before into dead letters, because retention is about to delete their messages.
-- It does so even if dead letters are disabled, as holding does. It takes few jobs, since each may need a copy of its segment.
--
-- Locks: the caller holds the partition. Then share_partitions and cursors by group, and those of dead_letters_add.
-- Indexes: those of partition_holds.
CREATE FUNCTION holds_expire(p_queue bigint, p_partition bigint, p_before bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_jobs      CONSTANT integer := 32;
    c_unlimited CONSTANT integer := 2147483647;
    v_groups    CONSTANT text[] := ARRAY(SELECT h.group_name FROM partition_holds(p_partition, p_before, c_jobs) h);
    v_letters   jsonb;
    l           record;
    s           share_progress;
BEGIN
    PERFORM FROM share_partitions x WHERE x.partition_id = p_partition AND x.group_name = ANY (v_groups) ORDER BY x.group_name FOR UPDATE;
    PERFORM FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = ANY (v_groups) ORDER BY x.group_name FOR NO KEY UPDATE;
    SELECT jsonb_agg(jsonb_build_object('queue', p_queue, 'partition', p_partition, 'group', h.group_name, 'offset', h.record_offset,
                                        'deliveries', h.deliveries, 'failures', h.failures,
                                        'reason', concat('held until its retention ended', '; last error: ' || NULLIF(h.last_error, ''))))
      INTO v_letters FROM partition_holds(p_partition, p_before, c_jobs) h WHERE h.group_name = ANY (v_groups);
    PERFORM dead_letters_add(v_letters);  -- first, so that the letter of a replayed job inherits its segment
    FOR l IN SELECT x.* FROM jsonb_to_recordset(v_letters) AS x("group" text, "offset" bigint) LOOP
        s := share_lock(p_partition, l."group");
        IF s.version IS NULL THEN
            PERFORM cursor_cancel(p_partition, l."group", l."offset", c_unlimited);
        ELSE
            PERFORM share_cancel(s, l."offset", c_unlimited);
        END IF;
    END LOOP;
END
$$;
