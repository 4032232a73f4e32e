-- group_lock orders a group's offset commits against its resets (seeks and
-- deletions). It returns the token of the group's latest reset, or null if none is
-- remembered. With p_reset, the current transaction is a reset and stores a new token.
--
-- The token is a row of calls, keyed by a hash of the group name. It therefore
-- outlives a deleted group, and is purged when late calls are no longer expected.
--
-- Locks: an advisory lock on the group, before all others; shared for a commit and
-- exclusive for a reset. Unlike a row lock it is granted in order, so a stream of
-- commits cannot starve a reset. Then the token's row. Index: calls_pkey.
CREATE FUNCTION group_lock(p_group text, p_reset boolean) RETURNS uuid
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    -- Advisory locks are shared by all schemas of a database.
    v_lock CONSTANT bigint := hashtextextended(p_group, hashtext(current_schema()));
    v_id   CONSTANT uuid := left(encode(sha256(convert_to(p_group, 'UTF8')), 'hex'), 32)::uuid;
BEGIN
    IF p_reset THEN
        PERFORM pg_advisory_xact_lock(v_lock);
        INSERT INTO calls (id, answer) VALUES (v_id, jsonb_build_object('reset', gen_random_uuid()))
        ON CONFLICT (id) DO UPDATE SET answer = EXCLUDED.answer, called_at = EXCLUDED.called_at;
    ELSE
        PERFORM pg_advisory_xact_lock_shared(v_lock);
    END IF;
    RETURN (SELECT (c.answer ->> 'reset')::uuid FROM calls c WHERE c.id = v_id);
END
$$;
