-- locks_to_cursors replaces the record locks of a group without unfinished records by cursors.
--
-- Locks: the caller holds the group, the subscription and share_partitions. Then the new cursors. Indexes: the primary keys.
CREATE FUNCTION locks_to_cursors(p_group text, p_partitions bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    WITH old AS (
        DELETE FROM share_progress s WHERE s.partition_id = ANY (p_partitions) AND s.group_name = p_group RETURNING s.*
    )
    INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of, acked)
    SELECT s.partition_id, p_group, s.next_offset, false, s.acked_at, s.acked_at,
           ARRAY(SELECT o FROM unnest(s.skipped) o WHERE o >= s.next_offset AND s.skipped_for = s.reset_id ORDER BY o)
      FROM old s;
    DELETE FROM share_partitions x WHERE x.partition_id = ANY (p_partitions) AND x.group_name = p_group;
END
$$;
