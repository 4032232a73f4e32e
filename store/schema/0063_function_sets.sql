-- Each build installs its own set of internal functions. Their names end in a checksum of the set.

-- A function is kept while a build that uses it can still start. The defaults describe release 0.5.0,
-- which needs all numbered functions of the releases up to it.
ALTER TABLE schema_files
    ADD COLUMN schema_version integer NOT NULL DEFAULT 62,  -- the newest that a build with this file knows
    ADD COLUMN feature_level integer NOT NULL DEFAULT 6;  -- the highest that such a build supports

-- The rows of the view consumer_lag for one queue. The view and users' grants depend on this function, so
-- its name is stable. It calls the group_lag of the newest build that has installed one.
CREATE OR REPLACE FUNCTION consumer_lag_rows(p_queue bigint)
RETURNS TABLE (consumer_group text, partition_name text, partition_number integer, next_offset bigint, end_offset bigint,
               lag bigint, oldest_pending_at timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET jit TO off
AS $$
DECLARE
    -- This runs for each queue, so it reads both tables by index.
    v_function CONSTANT text := (
        SELECT f.name FROM pg_proc p
         CROSS JOIN LATERAL (SELECT x.* FROM schema_files x WHERE x.name = p.proname::text COLLATE "default" LIMIT 1) f
         WHERE p.proname ~ '^group_lag_[0-9a-f]+$' AND p.pronamespace = quote_ident(current_schema())::regnamespace
         ORDER BY f.schema_version DESC, f.used_at DESC, f.name DESC LIMIT 1);
BEGIN
    IF v_function IS NULL THEN
        RAISE undefined_function USING MESSAGE = 'the function group_lag is not installed: run queen migrate';
    END IF;
    RETURN QUERY EXECUTE format($query$
        SELECT replace(l.group_name, chr(1), ''), l.partition_name, l.number, l.next_offset, l.log_end, l.pending, l.oldest_at
          FROM %I(ARRAY[$1], ARRAY[0], ARRAY[2147483647], true, '{}'::integer[], '{}'::text[]) l
         WHERE l.group_name IS NOT NULL$query$, v_function) USING p_queue;
END
$$;
