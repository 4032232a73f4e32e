-- registry_new_id returns an id that no schema has had, not even in commits that this database has lost. The page of this
-- subject explains how.
--
-- Locks: none beyond that of registry_begin.
CREATE FUNCTION registry_new_id() RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_first_tick CONSTANT bigint := 100000000;
    c_ticks      CONSTANT bigint := 2000000000;
    c_per_second CONSTANT integer := 25;
    v_seconds    CONSTANT numeric := extract(epoch FROM clock_timestamp() - timestamptz '2026-01-01 00:00:00Z');
    v_now        CONSTANT bigint := c_first_tick + floor(GREATEST(v_seconds, 0) * c_per_second);
    v_epoch      CONSTANT integer := (SELECT c.epoch FROM cluster c);
    v_offset     CONSTANT bigint := (SELECT ('x' || left(c.cluster_id::text, 8))::bit(32)::bigint FROM cluster c);
    v_jump       boolean;
    v_counter    bigint;
    v_id         integer;
BEGIN
    SELECT r.counter, r.epoch IS NOT NULL OR EXISTS (SELECT FROM mirrors) INTO v_counter, v_jump FROM registry_state r WHERE r.one;
    IF v_jump THEN
        -- An epoch after the first is the second in which it began, rounded up.
        v_counter := GREATEST(v_counter, LEAST(v_now, c_first_tick + v_epoch::bigint * c_per_second));
    END IF;
    LOOP
        v_counter := v_counter + 1;
        v_id := CASE WHEN v_counter < c_first_tick THEN v_counter ELSE c_first_tick + (v_counter + v_offset) % c_ticks END;
        EXIT WHEN NOT EXISTS (SELECT FROM registry_schemas s WHERE s.id = v_id);
    END LOOP;
    UPDATE registry_state r SET epoch = CASE WHEN v_jump THEN v_epoch END, counter = v_counter WHERE r.one;
    IF v_counter > v_now THEN
        PERFORM pg_sleep(1.0 / c_per_second);
    END IF;
    RETURN v_id;
END
$$;
