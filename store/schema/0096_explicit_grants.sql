-- The public functions refuse a role without a grant of its own, whatever PUBLIC may call. A dump without privileges opens them all to PUBLIC.

-- Reports whether a role may call a function other than through PUBLIC.
CREATE FUNCTION grant_held(p_role name, p_function regprocedure) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
BEGIN
    IF NOT has_function_privilege('public', p_function, 'EXECUTE') THEN
        RETURN has_function_privilege(p_role, p_function, 'EXECUTE');  -- unlike the query, it sees grants that are newer than the snapshot
    END IF;
    RETURN EXISTS (SELECT FROM pg_proc p, aclexplode(COALESCE(p.proacl, acldefault('f', p.proowner))) a
                    WHERE p.oid = p_function AND CASE WHEN a.grantee <> 0 THEN pg_has_role(p_role, a.grantee, 'USAGE') END);
END
$$;

-- Raises an error if the session may have reached a function only because PUBLIC may call it.
CREATE FUNCTION grant_check(p_function regprocedure) RETURNS void
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    v_role name := COALESCE(NULLIF(current_setting('role'), 'none'), session_user);
BEGIN
    IF has_function_privilege('public', p_function, 'EXECUTE') AND NOT grant_held(v_role, p_function) THEN
        RAISE insufficient_privilege USING MESSAGE = format('role %I has no grant for %s, and that of PUBLIC does not count', v_role, p_function),
            HINT = 'Ask the owner of the schema for a grant, as with grant_push, grant_complete or grant_monitor.';
    END IF;
END
$$;

-- Raises an error if a prefix or the lack of a grant keeps the session from using a queue. p_action names that use in the error.
-- p_any and p_needs are the kind's two markers, which the caller's plan has already looked up. In a SECURITY DEFINER function,
-- PostgreSQL shows only the session's roles, and not the owners of the functions between.
CREATE OR REPLACE FUNCTION prefix_check(p_kind text, p_any regprocedure, p_needs regprocedure, p_action text, p_queue text) RETURNS void
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    v_role     name := COALESCE(NULLIF(current_setting('role'), 'none'), session_user);
    v_whose    text := 'its queue prefixes are';
    v_prefixes text[];
BEGIN
    IF (SELECT cardinality(p.proacl) > 1 FROM pg_proc p WHERE p.oid = p_needs) THEN
        PERFORM push_maintenance_check();
    END IF;
    IF grant_held(v_role, p_any) THEN
        RETURN;
    ELSIF grant_held(v_role, p_needs) THEN
        -- These lookups cost the same however many prefixes there are.
        FOR n IN 1 .. length(p_queue) LOOP
            IF grant_held(v_role, to_regproc(prefix_marker_name(p_kind, left(p_queue, n)))::oid) THEN
                RETURN;
            END IF;
        END LOOP;
        v_prefixes := ARRAY(SELECT m.queue_prefix FROM prefix_markers(p_kind) m WHERE pg_has_role(v_role, m.grantee, 'USAGE'));
    ELSE
        -- The role has a plain GRANT, came through a SECURITY DEFINER function, or has only what PUBLIC has.
        PERFORM grant_check(p.oid) FROM pg_proc p
          WHERE p.proname = ANY (CASE p_kind WHEN 'push' THEN '{push, push_bytes, schedule, schedule_bytes, cancel_timer}' ELSE '{complete, complete_batch}' END::name[])
            AND p.prosecdef AND p.pronamespace = (SELECT m.pronamespace FROM pg_proc m WHERE m.oid = p_any);
        IF grant_held(session_user, p_any) THEN
            RETURN;
        END IF;
        -- The session may have created a SECURITY DEFINER function as any role that it can assume, so their prefixes apply.
        v_prefixes := ARRAY(SELECT m.queue_prefix FROM prefix_markers(p_kind) m WHERE pg_has_role(session_user, m.grantee, 'MEMBER'));
        IF v_prefixes = '{}' AND NOT grant_held(session_user, p_needs) THEN
            RETURN;
        END IF;
        v_whose := format('it has no grant_%s, and the roles that login %I can assume have the queue prefixes', p_kind, session_user);
    END IF;
    IF NOT p_queue COLLATE "C" ^@ ANY (v_prefixes) THEN
        RAISE insufficient_privilege USING
            MESSAGE = format('role %I may not %s queue %s: %s %s', v_role, p_action, to_json(p_queue), v_whose, to_json(v_prefixes)),
            HINT = format('Use a queue with one of these prefixes, or ask the owner of the schema to call grant_%s with another.', p_kind);
    END IF;
END
$$;

-- Pushes a failed message again, and reports whether it existed.
CREATE OR REPLACE FUNCTION outbox_retry(id bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
    m record;
BEGIN
    PERFORM grant_check('outbox_retry(bigint)');
    DELETE FROM outbox_rejected r WHERE r.id = outbox_retry.id RETURNING r.* INTO m;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    PERFORM outbox_insert(m.queue, m.payload, m.transaction_id, m.partition_name, m.key, m.headers);
    RETURN true;
END
$$;

-- Deletes a failed message, and reports whether it existed.
CREATE OR REPLACE FUNCTION outbox_discard(id bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM grant_check('outbox_discard(bigint)');
    DELETE FROM outbox_rejected r WHERE r.id = outbox_discard.id;
    RETURN FOUND;
END
$$;

-- The rows of the view consumer_lag for one queue. The view and users' grants depend on this function, so
-- its name is stable. It calls the group_lag of the newest build that has installed one.
CREATE OR REPLACE FUNCTION consumer_lag_rows(p_queue bigint)
RETURNS TABLE (consumer_group text, partition_name text, partition_number integer, next_offset bigint, end_offset bigint, lag bigint, oldest_pending_at timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET jit = off
AS $$
DECLARE
    -- This runs for each queue, so it reads both tables by index.
    v_function CONSTANT text := (
        SELECT f.name FROM pg_proc p
         CROSS JOIN LATERAL (SELECT x.* FROM schema_files x WHERE x.name = p.proname::text COLLATE "default" LIMIT 1) f
         WHERE p.proname ~ '^group_lag_[0-9a-f]+$' AND p.pronamespace = quote_ident(current_schema())::regnamespace
         ORDER BY f.schema_version DESC, f.used_at DESC, f.name DESC LIMIT 1);
BEGIN
    PERFORM grant_check('consumer_lag_rows(bigint)');
    IF v_function IS NULL THEN
        RAISE undefined_function USING MESSAGE = 'the function group_lag is not installed: run queen migrate';
    END IF;
    RETURN QUERY EXECUTE format($query$
        SELECT replace(l.group_name, chr(1), ''), l.partition_name, l.number, l.next_offset, l.log_end, l.pending, l.oldest_at
          FROM %I(ARRAY[$1], ARRAY[0], ARRAY[2147483647], true, '{}'::integer[], '{}'::text[]) l
         WHERE l.group_name IS NOT NULL$query$, v_function) USING p_queue;
END
$$;
