-- group_fence keeps new members out of a Kafka consumer group until the transaction ends, and
-- returns the number of its members. A null p_id means no group.
--
-- With p_remove, it also removes those members. It deletes the group's records and raises the
-- epoch of its slot, so every write that the coordinator sends for them is refused. The
-- coordinator then loads the slot again, as after a takeover: the other groups continue, and
-- the removed members rejoin and read their offsets again.
--
-- Locks: the slot, exclusive, so that a join is stored either before or after the transaction.
-- Indexes: group_slots_pkey, group_records_pkey.
CREATE FUNCTION group_fence(p_slot integer, p_id bytea, p_remove boolean) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_members integer;
BEGIN
    IF p_id IS NULL THEN
        RETURN 0;
    END IF;
    PERFORM FROM group_slots s WHERE s.slot = p_slot FOR NO KEY UPDATE;
    v_members := group_members(p_slot, p_id);
    IF p_remove AND v_members > 0 THEN
        DELETE FROM group_records r WHERE r.slot = p_slot AND r.group_id = p_id;
        UPDATE group_slots s SET epoch = s.epoch + 1 WHERE s.slot = p_slot;
    END IF;
    RETURN v_members;
END
$$;
