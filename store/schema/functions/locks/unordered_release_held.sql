-- unordered_release_held makes the messages that a lease still holds available, and subtracts their delivery. It returns their
-- partitions. unordered_release uses it for a lease whose grants are not stored.
--
-- Locks: those of share_lock by ascending partition. Indexes: the primary keys.
CREATE FUNCTION unordered_release_held(p_lease uuid) RETURNS TABLE (group_name text, partition_id bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_parts bigint[];
    s       share_progress;
BEGIN
    SELECT l.group_name, l.partitions INTO group_name, v_parts FROM leases l WHERE l.id = p_lease;
    FOREACH partition_id IN ARRAY COALESCE(v_parts, '{}') LOOP
        s := share_lock(partition_id, group_name);
        UPDATE share_ranges r SET state = 'available', due_at = '-infinity', deliveries = r.deliveries - 1
         WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset
           AND r.state = 'acquired' AND r.member = p_lease::text;
        IF FOUND THEN
            PERFORM share_progress_write(s);
            RETURN NEXT;
        END IF;
    END LOOP;
END
$$;
