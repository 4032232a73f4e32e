-- txn_offsets stores a group's offsets as pending in a Kafka transaction. Under
-- transaction version 2 (p_serial is null) it adds the group first. It is idempotent.
-- The slot and the offsets are as for cursors_commit.
--
-- It returns 'ok', or writes nothing and returns 'state' (the group was not added),
-- 'coordinator' (the slot has moved), 'limit' or a result of txn_refusal.
--
-- Locks: the transactional id, then the slot (shared).
-- Indexes: transactional_ids_pkey, group_slots_pkey, transaction_offsets_pkey.
CREATE FUNCTION txn_offsets(
    p_id bytea, p_producer bigint, p_epoch smallint, p_serial bigint, p_limit integer,
    p_group text, p_slot integer, p_slot_epoch bigint, p_slot_serial bigint,
    p_partition bigint[], p_offset bigint[], p_leader_epoch integer[], p_metadata bytea[]
) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_txn    transactional_ids;
    v_status text;
    v_serial bigint;
BEGIN
    SELECT t.* INTO v_txn FROM transactional_ids t WHERE t.id = p_id FOR NO KEY UPDATE;
    v_status := txn_refusal(v_txn, p_producer, p_epoch, p_serial);
    IF v_status IS NOT NULL THEN
        RETURN v_status;
    END IF;
    IF p_slot_epoch <> 0 THEN
        PERFORM FROM group_slots s WHERE s.slot = p_slot AND s.epoch = p_slot_epoch FOR SHARE;
        IF NOT FOUND THEN
            RETURN 'coordinator';
        END IF;
    END IF;
    v_serial := v_txn.serial + (v_txn.state <> 'Ongoing')::integer;
    IF (SELECT count(*) FROM (SELECT o.partition_id, o.group_name FROM transaction_offsets o WHERE o.producer_id = p_producer AND o.serial = v_serial
                              UNION SELECT unnest(p_partition), p_group) u) > p_limit THEN
        RETURN 'limit';
    END IF;
    IF p_group <> ALL (v_txn.groups) THEN
        v_status := CASE WHEN p_serial IS NULL THEN txn_add(p_id, p_producer, p_epoch, NULL, NULL, p_group, p_limit, true) ELSE 'state' END;
        IF v_status <> 'ok' THEN
            RETURN v_status;
        END IF;
    END IF;
    INSERT INTO transaction_offsets AS o (producer_id, serial, partition_id, group_name, next_offset, leader_epoch, metadata, slot_epoch, slot_serial)
    SELECT DISTINCT ON (u.partition_id) p_producer, v_serial, u.partition_id, p_group, u.next_offset, u.epoch, u.metadata,
           NULLIF(p_slot_epoch, 0), CASE WHEN p_slot_epoch <> 0 THEN p_slot_serial END
      FROM unnest(p_partition, p_offset, p_leader_epoch, p_metadata) WITH ORDINALITY u(partition_id, next_offset, epoch, metadata, i)
     ORDER BY u.partition_id, u.i DESC
    ON CONFLICT (producer_id, serial, partition_id, group_name) DO UPDATE
       SET next_offset = EXCLUDED.next_offset, leader_epoch = EXCLUDED.leader_epoch, metadata = EXCLUDED.metadata,
           slot_epoch = EXCLUDED.slot_epoch, slot_serial = EXCLUDED.slot_serial
     WHERE ((o.slot_epoch, o.slot_serial) > (EXCLUDED.slot_epoch, EXCLUDED.slot_serial)) IS NOT TRUE;
    RETURN 'ok';
END
$$;
