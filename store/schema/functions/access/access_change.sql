-- access_change changes users, ACLs and client quotas if they are still at p_version.
--
-- The caller has checked p_change (store.AccessChange) against that version. If another
-- change came first, nothing is written and the result is false. Deletions are applied
-- before insertions. A retry of a call that took effect returns true.
--
-- The new version is p_call, which must be random. The caller applies p_change to its own copy (Image.with in
-- queen/access), and need not read the tables again while they have that version.
--
-- Locks: those of call_begin, then the row of access_state, which guards the other tables.
CREATE FUNCTION access_change(p_call uuid, p_version uuid, p_change jsonb) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN true;
    END IF;
    UPDATE access_state SET version = p_call WHERE version = p_version;
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    DELETE FROM access_users WHERE name IN (SELECT jsonb_array_elements_text(p_change -> 'delete_users'));
    INSERT INTO access_users (name, superuser)
    SELECT u.name, u.superuser FROM jsonb_populate_recordset(NULL::access_users, p_change -> 'insert_users') u;
    INSERT INTO scram_credentials (user_name, mechanism, salt, iterations, stored_key, server_key, from_client)
    SELECT u ->> 'name', c.mechanism, decode(c.salt, 'base64'), c.iterations,
           decode(c.stored_key, 'base64'), decode(c.server_key, 'base64'), c.from_client IS TRUE
      FROM jsonb_array_elements(p_change -> 'insert_users') u,
           jsonb_to_recordset(u -> 'credentials') c (mechanism smallint, salt text, iterations integer, stored_key text, server_key text, from_client boolean);

    DELETE FROM acls a USING jsonb_populate_recordset(NULL::acls, p_change -> 'delete_acls') d
     WHERE (a.kind, a.pattern, a.name, a.principal, a.host, a.operation, a.allow) =
           (d.kind, d.pattern, d.name, d.principal, d.host, d.operation, d.allow);
    INSERT INTO acls (kind, pattern, name, principal, host, operation, allow)
    SELECT a.kind, a.pattern, a.name, a.principal, a.host, a.operation, a.allow
      FROM jsonb_populate_recordset(NULL::acls, p_change -> 'insert_acls') a;

    DELETE FROM client_quotas q USING jsonb_populate_recordset(NULL::client_quotas, p_change -> 'delete_quotas') d
     WHERE (q.user_scope, q.user_name, q.client_scope, q.client_id, q.key) =
           (d.user_scope, d.user_name, d.client_scope, d.client_id, d.key);
    INSERT INTO client_quotas (user_scope, user_name, client_scope, client_id, key, value)
    SELECT q.user_scope, q.user_name, q.client_scope, q.client_id, q.key, q.value
      FROM jsonb_populate_recordset(NULL::client_quotas, p_change -> 'insert_quotas') q;

    DELETE FROM access_disabled WHERE name IN (SELECT jsonb_array_elements_text(p_change -> 'enable_users'));
    INSERT INTO access_disabled (name) SELECT jsonb_array_elements_text(p_change -> 'disable_users');
    INSERT INTO access_disabled (name, removed) SELECT jsonb_array_elements_text(p_change -> 'remove_names'), true
        ON CONFLICT (name) DO UPDATE SET removed = true;
    INSERT INTO access_disablings AS d (name, times)
    SELECT jsonb_array_elements_text(p_change -> 'disable_users'), 1 UNION SELECT jsonb_array_elements_text(p_change -> 'remove_names'), 1
        ON CONFLICT (name) DO UPDATE SET times = d.times + 1;

    PERFORM call_end(p_call, 'true');
    RETURN true;
END
$$;
