-- segments_relocate points rows at a copy of their bytes in another object. It skips
-- rows that are locked or whose references are no longer p_was, and returns how many moved.
--
-- Locks: log_segments and dead_segments, skipped if locked; the new object's row, shared.
-- Indexes: log_segments_pkey, dead_segments_pkey.
CREATE FUNCTION segments_relocate(p_partition bigint[], p_end bigint[], p_dead boolean[], p_was bytea[], p_data bytea[]) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_moved integer := 0;
BEGIN
    FOR i IN 1 .. cardinality(p_end) LOOP
        IF p_dead[i] THEN
            PERFORM FROM dead_segments WHERE partition_id = p_partition[i] AND end_offset = p_end[i] AND data = p_was[i] FOR UPDATE SKIP LOCKED;
            CONTINUE WHEN NOT FOUND;
            UPDATE dead_segments SET data = p_data[i] WHERE partition_id = p_partition[i] AND end_offset = p_end[i];
        ELSE
            PERFORM FROM log_segments WHERE partition_id = p_partition[i] AND end_offset = p_end[i] AND data = p_was[i] FOR UPDATE SKIP LOCKED;
            CONTINUE WHEN NOT FOUND;
            UPDATE log_segments SET data = p_data[i] WHERE partition_id = p_partition[i] AND end_offset = p_end[i];
        END IF;
        v_moved := v_moved + 1;
    END LOOP;
    RETURN v_moved;
END
$$;
