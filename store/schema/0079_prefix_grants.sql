-- The queue prefixes of 0026_push_limits.sql, for any kind of grant. A kind, such as push, has the marker functions
-- KIND_prefix_any and KIND_needs_prefix, and one KIND_prefix_... for each prefix. The stored grants do not change.
--
-- These functions run with their caller's rights. Those that set no search_path are internal.

CREATE FUNCTION prefix_markers(p_kind text) RETURNS TABLE (marker regprocedure, queue_prefix text, grantee regrole)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT p.oid::regprocedure, convert_from(decode(split_part(p.prosrc, '''', 2), 'hex'), 'UTF8'::name), a.grantee::regrole
      FROM pg_proc p LEFT JOIN LATERAL aclexplode(p.proacl) a ON a.grantee NOT IN (0, p.proowner)
     WHERE p.proname ~ ('^' || p_kind || '_prefix_(any|[0-9a-f]{47,48})$')
       AND p.pronamespace = (SELECT n.oid FROM pg_namespace n WHERE n.nspname = current_schema())
$$;

-- Returns the name of a prefix's marker. PostgreSQL allows 63 bytes.
CREATE FUNCTION prefix_marker_name(p_kind text, p_prefix text) RETURNS text
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT left(p_kind || '_prefix_' || CASE WHEN p_prefix = '' THEN 'any' ELSE left(encode(sha256(convert_to(p_prefix, 'UTF8'::name)), 'hex'), 48) END, 63)
$$;

-- Raises an error if a prefix keeps the session from using a queue. p_action names that use in the error. p_any and p_needs
-- are the kind's two markers, which the caller's plan has already looked up. In a SECURITY DEFINER function, PostgreSQL
-- shows only the session's roles, and not the owners of the functions between.
CREATE FUNCTION prefix_check(p_kind text, p_any regprocedure, p_needs regprocedure, p_action text, p_queue text) RETURNS void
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
    IF has_function_privilege(v_role, p_any, 'EXECUTE') THEN
        RETURN;
    ELSIF has_function_privilege(v_role, p_needs, 'EXECUTE') THEN
        -- These lookups cost the same however many prefixes there are.
        FOR n IN 1 .. length(p_queue) LOOP
            IF has_function_privilege(v_role, to_regproc(prefix_marker_name(p_kind, left(p_queue, n)))::oid, 'EXECUTE') THEN
                RETURN;
            END IF;
        END LOOP;
        v_prefixes := ARRAY(SELECT m.queue_prefix FROM prefix_markers(p_kind) m WHERE pg_has_role(v_role, m.grantee, 'USAGE'));
    ELSIF has_function_privilege(session_user, p_any, 'EXECUTE') THEN
        RETURN;
    ELSE
        -- The role has a plain GRANT, or came through a SECURITY DEFINER function. The session may
        -- have created that function as any role that it can assume, so their prefixes apply.
        v_prefixes := ARRAY(SELECT m.queue_prefix FROM prefix_markers(p_kind) m WHERE pg_has_role(session_user, m.grantee, 'MEMBER'));
        IF v_prefixes = '{}' AND NOT has_function_privilege(session_user, p_needs, 'EXECUTE') THEN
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

-- Takes a role's prefix away, and drops the markers that no role holds.
CREATE FUNCTION prefix_clear(p_kind text, p_grantee regrole) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    f regprocedure;
BEGIN
    FOR f IN SELECT m.marker FROM prefix_markers(p_kind) m WHERE m.grantee = p_grantee LOOP
        EXECUTE format('REVOKE ALL ON FUNCTION %s, %s_needs_prefix() FROM %s', f, p_kind, p_grantee);
    END LOOP;
    FOR f IN SELECT m.marker FROM prefix_markers(p_kind) m WHERE m.grantee IS NULL AND m.queue_prefix <> '' LOOP
        EXECUTE format('DROP FUNCTION %s', f);
    END LOOP;
END
$$;

-- Lets a role call p_functions, a list for GRANT, for the queues whose names start with a prefix. It replaces the role's earlier prefix.
CREATE FUNCTION prefix_grant(p_kind text, p_functions text, p_action text, p_grantee regrole, p_prefix text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_bytes  bytea := convert_to(p_prefix, 'UTF8'::name);
    v_marker text := prefix_marker_name(p_kind, p_prefix) || '()';
BEGIN
    IF p_grantee IS NULL THEN
        RAISE null_value_not_allowed USING MESSAGE = 'grantee must name a role, and not be NULL';
    ELSIF p_prefix IS NULL OR octet_length(v_bytes) > 249 OR p_prefix COLLATE "C" ~ E'[\\x01-\\x1f]' THEN
        RAISE invalid_parameter_value USING MESSAGE = 'queue_prefix must have at most 249 bytes and no control characters, and not be NULL',
            HINT = 'Omit it to allow every queue.';
    ELSIF p_prefix <> '' AND pg_has_role(p_grantee, (SELECT p.proowner FROM pg_proc p WHERE p.oid = 'cancel_timer(text, text)'::regprocedure), 'USAGE') THEN
        RAISE invalid_grant_operation USING MESSAGE = format('a prefix cannot limit role %s, which has the rights of the functions'' owner', p_grantee),
            HINT = 'Give the application a role of its own.';
    END IF;
    PERFORM prefix_clear(p_kind, p_grantee);
    IF to_regprocedure(v_marker) IS NULL THEN
        EXECUTE format('CREATE FUNCTION %s RETURNS text LANGUAGE sql IMMUTABLE AS $body$SELECT %L$body$', v_marker, encode(v_bytes, 'hex'));
        PERFORM push_marker_reset(v_marker::regprocedure);
    END IF;
    EXECUTE format('GRANT USAGE ON SCHEMA %I TO %s', current_schema(), p_grantee);
    EXECUTE format('GRANT EXECUTE ON FUNCTION %s, %s TO %s', p_functions, v_marker, p_grantee);
    IF p_prefix <> '' THEN
        EXECUTE format('GRANT EXECUTE ON FUNCTION %s_needs_prefix() TO %s', p_kind, p_grantee);
        IF has_function_privilege(p_grantee, prefix_marker_name(p_kind, '') || '()', 'EXECUTE') THEN
            RAISE WARNING 'role % can still % every queue, as a member of another role', p_grantee, p_action USING HINT = format('See %s_grants().', p_kind);
        END IF;
    END IF;
END
$$;

-- Raises an error if a prefix keeps the session from writing to a queue. PostgreSQL inlines it.
CREATE OR REPLACE FUNCTION push_prefix_check(p_queue text) RETURNS void
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT prefix_check('push', 'push_prefix_any()', 'push_needs_prefix()', 'write to', p_queue)
$$;

-- Lists the roles that grant_push has admitted.
CREATE OR REPLACE FUNCTION push_grants() RETURNS TABLE (grantee regrole, queue_prefix text)
LANGUAGE sql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
    SELECT m.grantee, m.queue_prefix FROM prefix_markers('push') m WHERE m.grantee IS NOT NULL ORDER BY m.grantee::text
$$;

-- Lets a role publish to the queues whose names start with a prefix, and schedule and cancel their
-- timers. It replaces the role's earlier prefix.
CREATE OR REPLACE FUNCTION grant_push(grantee regrole, queue_prefix text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM prefix_grant('push', push_functions(), 'write to', grantee, queue_prefix);
END
$$;

-- Undoes grant_push. The role keeps USAGE on the schema, which the other grants need too.
CREATE OR REPLACE FUNCTION revoke_push(grantee regrole) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s', push_functions(), grantee);
    PERFORM prefix_clear('push', grantee);
END
$$;

DROP FUNCTION push_markers;
DROP FUNCTION push_marker_name;
DROP FUNCTION push_prefix_clear;

REVOKE ALL ON FUNCTION prefix_clear(text, regrole), prefix_grant(text, text, text, regrole, text) FROM PUBLIC;
