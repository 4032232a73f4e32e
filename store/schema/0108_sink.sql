-- The acknowledgment of queen sink, in the transaction that writes its rows. The page of the subject receipts has the design.

-- Returns the installed name of an internal function in the newest build that has it. The functions that grants depend on have
-- stable names, and reach the internal ones this way. It reads both tables by index.
CREATE FUNCTION newest_function(p_name text) RETURNS text
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    v_function CONSTANT text := (
        SELECT f.name FROM pg_proc p
         CROSS JOIN LATERAL (SELECT x.* FROM schema_files x WHERE x.name = p.proname::text COLLATE "default" LIMIT 1) f
         WHERE p.proname BETWEEN (p_name || '_0')::name AND (p_name || '_g')::name AND substr(p.proname, length(p_name) + 1) ~ '^_[0-9a-f]+$'
           AND p.pronamespace = quote_ident(current_schema())::regnamespace
         ORDER BY f.schema_version DESC, f.used_at DESC, f.name DESC LIMIT 1);
BEGIN
    IF v_function IS NULL THEN
        RAISE undefined_function USING MESSAGE = format('the function %s is not installed: run queen migrate', p_name);
    END IF;
    RETURN v_function;
END
$$;

-- The rows of the view consumer_lag for one queue. The view and users' grants depend on this function, so its name is stable.
CREATE OR REPLACE FUNCTION consumer_lag_rows(p_queue bigint)
RETURNS TABLE (consumer_group text, partition_name text, partition_number integer, next_offset bigint, end_offset bigint, lag bigint, oldest_pending_at timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET jit = off
AS $$
BEGIN
    PERFORM grant_check('consumer_lag_rows(bigint)');
    RETURN QUERY EXECUTE format($query$
        SELECT replace(l.group_name, chr(1), ''), l.partition_name, l.number, l.next_offset, l.log_end, l.pending, l.oldest_at
          FROM %I(ARRAY[$1], ARRAY[0], ARRAY[2147483647], true, '{}'::integer[], '{}'::text[]) l
         WHERE l.group_name IS NOT NULL$query$, newest_function('group_lag')) USING p_queue;
END
$$;

-- Acknowledges records of an ordered group's lease when the caller's transaction commits, or raises an error. It is only for
-- queen sink, which sends it in one message with its COMMIT. See sink_acks_apply. The planner settings are those of a broker.
CREATE FUNCTION sink_ack(p_lease uuid, p_acks jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
SET plan_cache_mode = force_generic_plan
AS $$
BEGIN
    PERFORM grant_check('sink_ack(uuid, jsonb)');
    EXECUTE format('SELECT %I($1, $2)', newest_function('sink_acks_apply')) USING p_lease, p_acks;
END
$$;

-- Returns the functions of grant_complete, as a list for GRANT.
CREATE OR REPLACE FUNCTION complete_functions() RETURNS text
LANGUAGE sql IMMUTABLE
AS $$
    SELECT 'complete(text, bigint, bigint), complete(text, bigint, bigint, anycompatible), complete_batch, sink_ack'
$$;

-- A role that may complete jobs may also run a sink.
DO $$
DECLARE
    c_new CONSTANT regprocedure := 'sink_ack(uuid, jsonb)';
    a     record;
BEGIN
    PERFORM push_marker_reset(c_new);
    FOR a IN SELECT x.grantee, x.is_grantable FROM pg_proc p, aclexplode(p.proacl) x
              WHERE p.oid = 'complete_batch(text, bigint[], bigint[])'::regprocedure AND x.grantee <> p.proowner
    LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s%s', c_new, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END,
                       CASE WHEN a.is_grantable THEN ' WITH GRANT OPTION' END);
    END LOOP;
END
$$;
