-- broker_beat moves a broker's heartbeat to the present, and adds p_beats to its count. It returns the new count, or no row if
-- the process p_instance has lost the id.
--
-- The heartbeat goes to the unlogged table broker_beats, so that it cancels no query on a standby. The row lock still writes WAL,
-- so the commit waits for the disk and the synchronous standby. It goes to brokers only if that table is published, because
-- the trigger end_epoch on a logical subscriber reads nothing else.
--
-- Locks: the row of brokers, in a statement of its own, so that a registration in flight is seen. Indexes: the primary keys.
CREATE FUNCTION broker_beat(p_id integer, p_instance uuid, p_beats integer) RETURNS SETOF bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_beats  bigint;
    v_logged boolean;
BEGIN
    PERFORM FROM brokers b WHERE b.id = p_id AND b.instance = p_instance FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    SELECT b.beats + p_beats INTO v_beats FROM current_brokers b WHERE b.id = p_id;
    BEGIN
        v_logged := EXISTS (SELECT FROM pg_publication p
                             WHERE p.puballtables OR EXISTS (  -- a publication of the table or of its schema depends on that
                                   SELECT FROM pg_depend d
                                    WHERE d.refobjid IN ('brokers'::regclass::oid, quote_ident(current_schema())::regnamespace::oid)
                                      AND d.refclassid IN ('pg_class'::regclass, 'pg_namespace'::regclass)
                                      AND d.classid IN ('pg_publication_rel'::regclass, to_regclass('pg_catalog.pg_publication_namespace'))));
    EXCEPTION WHEN insufficient_privilege THEN
        v_logged := true;
    END;
    IF v_logged THEN
        UPDATE brokers b SET heartbeat_at = clock_timestamp(), beats = v_beats WHERE b.id = p_id;
    ELSE
        INSERT INTO broker_beats (id, heartbeat_at, beats) VALUES (p_id, clock_timestamp(), v_beats)
            ON CONFLICT (id) DO UPDATE SET heartbeat_at = EXCLUDED.heartbeat_at, beats = EXCLUDED.beats;
    END IF;
    RETURN NEXT v_beats;
END
$$;
