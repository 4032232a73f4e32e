-- sink_start records that a group writes a topic to a table or function. The group is p_group, or if that is empty, the one that
-- sink_choose selects. p_default and p_fallback are the two default names. A retry has the same result.
--
-- The verdict says what the returned groups are:
--   chosen     the group, which is now recorded
--   unchecked  the right group, which is not in p_allowed. The caller checks its permission, and calls again
--   ambiguous  several groups that write to the target, none with a default name
--   moved      groups that have written to the target, and have gone on to another
--   taken      the default group, which writes to a target of another name
--
-- Locks: sink_lock; the topic's rows of sink_targets; those of sinks_purge. Indexes: sink_targets_pkey and the catalogs' on OIDs.
CREATE FUNCTION sink_start(
    p_topic text, p_group text, p_kind text, p_oid oid, p_name text, p_default text, p_fallback text, p_allowed text[],
    OUT verdict text, OUT groups text[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue CONSTANT bigint := sink_lock(p_topic);
    -- The major version reveals pg_upgrade on a server that denies its system identifier.
    v_home  CONSTANT text := object_store_home() || '/' || current_setting('server_version_num')::integer / 10000;
    v_group text := p_group;
    v_row   sink_targets;
    v_name  text;
BEGIN
    DELETE FROM sink_targets t WHERE t.topic = p_topic AND sink_target_stale(t, v_queue);
    IF v_group = '' THEN
        SELECT c.verdict, c.groups INTO verdict, groups
          FROM sink_choose(p_topic, v_queue, v_home, p_kind, p_oid, p_name, p_default, p_fallback, p_allowed) c;
        IF verdict <> 'chosen' THEN
            RETURN;
        END IF;
        v_group := groups[1];
    END IF;
    groups := ARRAY[v_group];
    IF v_group <> ALL (p_allowed) THEN
        verdict := 'unchecked';
        RETURN;
    END IF;

    -- The group's other targets stay as former ones while they exist. They get their present names, which decide after a restore.
    FOR v_row IN WITH gone AS (DELETE FROM sink_targets t WHERE t.topic = p_topic AND t.group_name = v_group RETURNING t.*) SELECT * FROM gone
    LOOP
        CONTINUE WHEN sink_target_is(v_row, v_home, p_kind, p_oid, p_name);
        v_name := CASE WHEN v_row.home <> v_home THEN v_row.name
                       WHEN v_row.kind = 'table'
                       THEN (SELECT format('%s.%I', c.relnamespace::regnamespace, c.relname) FROM pg_catalog.pg_class c WHERE c.oid = v_row.target_oid)
                       ELSE (SELECT format('%s.%I', p.pronamespace::regnamespace, p.proname) FROM pg_catalog.pg_proc p WHERE p.oid = v_row.target_oid) END;
        CONTINUE WHEN v_name IS NULL;
        INSERT INTO sink_targets (topic, group_name, home, kind, target_oid, name, former, seen_at, queue_id)
        VALUES (p_topic, v_group, v_row.home, v_row.kind, v_row.target_oid, v_name, true, clock_timestamp(), v_queue);
    END LOOP;
    INSERT INTO sink_targets (topic, group_name, home, kind, target_oid, name, seen_at, queue_id)
    VALUES (p_topic, v_group, v_home, p_kind, p_oid, p_name, clock_timestamp(), v_queue);
    PERFORM sinks_purge();
    verdict := 'chosen';
END
$$;
