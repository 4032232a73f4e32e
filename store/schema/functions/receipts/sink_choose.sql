-- sink_choose is a step of sink_start, and has its parameters and results. It chooses the group of a sink that names none. It
-- reads p_allowed only to choose between the two default names.
--
-- Locks: none. The caller holds sink_lock, and has deleted the topic's stale rows. Index: sink_targets_pkey.
CREATE FUNCTION sink_choose(
    p_topic text, p_queue bigint, p_home text, p_kind text, p_oid oid, p_name text, p_default text, p_fallback text, p_allowed text[],
    OUT verdict text, OUT groups text[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_listed_max CONSTANT integer := 10;
    v_former     boolean;
    v_group      text;
BEGIN
    -- The groups that write to this target come first, then those that have left it. Last are those that write to an earlier
    -- target of this name: the new one may hold its rows, as after a restore of that table alone or an online migration.
    SELECT t.former, (array_agg(DISTINCT t.group_name ORDER BY t.group_name))::text[] INTO v_former, groups
      FROM sink_targets t CROSS JOIN LATERAL (SELECT sink_target_is(t, p_home, p_kind, p_oid, p_name) AS same) m
     WHERE t.topic = p_topic AND (m.same OR NOT t.former AND t.kind = p_kind AND t.name = p_name)
     GROUP BY m.same, t.former ORDER BY m.same DESC, t.former LIMIT 1;
    IF FOUND THEN
        v_group := CASE WHEN p_default = ANY (groups) THEN p_default
                        WHEN p_fallback = ANY (groups) THEN p_fallback
                        WHEN cardinality(groups) = 1 THEN groups[1] END;
        IF v_former OR v_group IS NULL THEN
            verdict := CASE WHEN v_former THEN 'moved' ELSE 'ambiguous' END;
            groups := groups[:c_listed_max];
        ELSE
            verdict := 'chosen';
            groups := ARRAY[v_group];
        END IF;
        RETURN;
    END IF;

    -- A sink of 0.8.0 has recorded nothing, and has its offsets in the default group.
    v_group := p_default;
    IF p_default <> ALL (p_allowed) AND p_fallback = ANY (p_allowed) AND NOT sink_group_reads(p_queue, p_default) THEN
        v_group := p_fallback;
    END IF;
    groups := ARRAY[v_group];
    -- The group may have followed a renamed table. Two targets in one group would each get a part of the records.
    verdict := CASE WHEN EXISTS (SELECT FROM sink_targets t WHERE t.topic = p_topic AND t.group_name = v_group AND NOT t.former AND t.name <> p_name)
                    THEN 'taken' ELSE 'chosen' END;
END
$$;
