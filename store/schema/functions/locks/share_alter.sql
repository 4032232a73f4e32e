-- share_alter restarts a share group at the given offsets for its coordinator, by running share_reset once per call id. It
-- returns {"reset": partitions}, or {"refused": "fenced"} if the slot's epoch is not p_slot_epoch (0 skips that check), or
-- {"refused": "leased"} if a record in the partitions is locked. A record lock that is taken during the call is revoked.
-- Until group_has_consumed in a queue, the offsets become its start there.
--
-- Locks: the group's and the call's advisory locks, the slot (shared), then those of share_reset and skips_add.
CREATE FUNCTION share_alter(
    p_call uuid, p_group text, p_slot integer, p_slot_epoch bigint, p_partitions bigint[], p_offsets bigint[]
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_result jsonb;
    v_skips  group_skips[];
    v_reset  bigint[];
BEGIN
    PERFORM group_lock(p_group, true);
    v_result := call_begin(p_call);
    IF v_result IS NULL THEN
        PERFORM FROM group_slots g WHERE g.slot = p_slot AND g.epoch = p_slot_epoch FOR SHARE;
        v_result := CASE WHEN NOT FOUND AND p_slot_epoch <> 0 THEN '{"refused": "fenced"}'
                         WHEN share_locked(p_group, p_partitions) THEN '{"refused": "leased"}' END;
        IF v_result IS NULL THEN
            v_skips := skips_of_seek(p_group, p_partitions, p_offsets);
            v_reset := share_reset(p_group, p_partitions, p_offsets);
            PERFORM skips_add(v_skips, v_reset);
            v_result := jsonb_build_object('reset', v_reset);
        END IF;
        PERFORM call_end(p_call, v_result);
    END IF;
    RETURN v_result;
END
$$;
