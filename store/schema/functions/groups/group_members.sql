-- group_members counts the stored members of the Kafka consumer group p_id in slot p_slot.
--
-- Locks: none. Index: group_records_pkey.
CREATE FUNCTION group_members(p_slot integer, p_id bytea) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN (SELECT count(*) FROM group_records r WHERE r.slot = p_slot AND r.group_id = p_id AND r.key > 0);
END
$$;
