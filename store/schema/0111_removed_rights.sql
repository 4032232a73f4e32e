-- Removing a user or a grant never adds a right.

-- A removed user's name stays disabled, because its tokens and certificates are still valid and its denies are gone.
ALTER TABLE access_disabled
    ADD COLUMN removed boolean NOT NULL DEFAULT false;  -- the name is not listed, and adding the user enables it

-- Undoes grant_push. The role keeps USAGE on the schema, which the other grants need too. A role that had a prefix keeps
-- the marker of limited roles, or it could write to every queue through a SECURITY DEFINER function.
CREATE OR REPLACE FUNCTION revoke_push(grantee regrole) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_limited boolean := EXISTS (SELECT FROM prefix_markers('push') m WHERE m.grantee = revoke_push.grantee AND m.queue_prefix <> '');
BEGIN
    EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s', push_functions(), grantee);
    PERFORM prefix_clear('push', grantee);
    IF v_limited THEN
        EXECUTE format('GRANT EXECUTE ON FUNCTION push_needs_prefix() TO %s', grantee);
    END IF;
END
$$;

-- Undoes grant_complete, as revoke_push undoes grant_push.
CREATE OR REPLACE FUNCTION revoke_complete(grantee regrole) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_limited boolean := EXISTS (SELECT FROM prefix_markers('complete') m WHERE m.grantee = revoke_complete.grantee AND m.queue_prefix <> '');
BEGIN
    EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s', complete_functions(), grantee);
    PERFORM prefix_clear('complete', grantee);
    IF v_limited THEN
        EXECUTE format('GRANT EXECUTE ON FUNCTION complete_needs_prefix() TO %s', grantee);
    END IF;
END
$$;
