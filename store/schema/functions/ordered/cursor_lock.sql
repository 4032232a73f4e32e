-- cursor_lock locks a cursor and returns it. A missing cursor is created at p_next.
--
-- Locks: the cursor. The caller holds the subscription's. Index: cursors_pkey.
CREATE FUNCTION cursor_lock(p_partition bigint, p_group text, p_next bigint) RETURNS cursors
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c cursors;
BEGIN
    INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of)
    SELECT p_partition, p_group, p_next, false, now.at, now.at FROM clock_timestamp() now(at)
     WHERE NOT EXISTS (SELECT FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group)
        ON CONFLICT DO NOTHING;
    SELECT x.* INTO c FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group FOR NO KEY UPDATE;
    RETURN c;
END
$$;
