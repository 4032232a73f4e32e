-- group_records_write changes the group records of a slot and returns their new version.
-- A null value deletes a record. p_base is the version that the changes apply to, or -1 to
-- replace all records of the slot.
--
-- It writes nothing and returns
--   -1  if p_owner does not own the slot in p_slot_epoch;
--   -2  if a write with this or a later serial was applied, or if the changes apply to
--       another version or to stale records.
--
-- Locks: the slot, shared, so that the next owner waits for this write; then the slot's row of
-- group_record_writes, which guards its records.
-- Indexes: group_slots_pkey, group_record_writes_pkey, group_records_pkey.
CREATE FUNCTION group_records_write(
    p_owner      uuid,
    p_slot       integer,
    p_slot_epoch bigint,
    p_serial     bigint,
    p_base       bigint,
    p_group      bytea[],
    p_key        bigint[],
    p_value      bytea[]
) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_last    record;
    v_cluster record;
    v_deleted record;
BEGIN
    PERFORM FROM group_slots s WHERE s.slot = p_slot AND s.epoch = p_slot_epoch AND s.owner = p_owner FOR SHARE;
    IF NOT FOUND THEN
        RETURN -1;
    END IF;
    INSERT INTO group_record_writes (slot) VALUES (p_slot) ON CONFLICT DO NOTHING;
    SELECT w.version, w.slot_epoch, w.serial, w.database_epoch INTO v_last
      FROM group_record_writes w WHERE w.slot = p_slot FOR UPDATE;
    SELECT c.epoch, c.group_records_valid_from INTO v_cluster FROM cluster c;

    IF v_last.slot_epoch = p_slot_epoch AND v_last.serial >= p_serial THEN
        RETURN -2;
    ELSIF p_base = -1 THEN
        DELETE FROM group_records r WHERE r.slot = p_slot;
    ELSIF p_base <> v_last.version OR p_base > 0 AND v_last.database_epoch < v_cluster.group_records_valid_from THEN
        RETURN -2;
    END IF;

    -- One statement per record, so that no plan reads the whole slot.
    FOR v_deleted IN SELECT u.group_id, u.key FROM unnest(p_group, p_key, p_value) u(group_id, key, value) WHERE u.value IS NULL LOOP
        DELETE FROM group_records r WHERE r.slot = p_slot AND r.group_id = v_deleted.group_id AND r.key = v_deleted.key;
    END LOOP;
    INSERT INTO group_records (slot, group_id, key, value)
    SELECT p_slot, u.group_id, u.key, u.value FROM unnest(p_group, p_key, p_value) u(group_id, key, value) WHERE u.value IS NOT NULL
    ON CONFLICT (slot, group_id, key) DO UPDATE SET value = EXCLUDED.value;

    UPDATE group_record_writes w
       SET version = v_last.version + 1, slot_epoch = p_slot_epoch, serial = p_serial, database_epoch = v_cluster.epoch
     WHERE w.slot = p_slot;
    RETURN v_last.version + 1;
END
$$;
