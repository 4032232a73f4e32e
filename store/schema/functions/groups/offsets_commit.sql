-- offsets_commit stores a group's offsets with cursors_commit, unless that could undo a reset: a seek or a deletion.
--
-- A Kafka commit must pass the token of the group's latest reset as p_reset, which
-- proves that it was sent after that reset. Otherwise nothing is stored and the token
-- is returned. A broker that is still waiting sends the commit again with the token;
-- a commit that was abandoned and arrives late has no effect.
-- A seek (p_kafka false) is always stored, and is itself a reset. Its partitions belong to
-- one queue. If the group is not ordered there, share_reset stores it.
--
-- Locks: those of group_lock, then those of cursors_commit or share_reset.
CREATE FUNCTION offsets_commit(
    p_group       text,
    p_slot        integer,
    p_slot_epoch  bigint,
    p_slot_serial bigint,
    p_partition   bigint[],
    p_offset      bigint[],
    p_epoch       integer[],
    p_metadata    bytea[],
    p_kafka       boolean,
    p_reset       uuid,
    OUT stored       bigint[], -- the result of cursors_commit, ascending
    OUT missed_reset uuid      -- if not null, nothing was stored
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_reset CONSTANT uuid := group_lock(p_group, NOT p_kafka);
BEGIN
    IF p_kafka AND v_reset IS NOT NULL AND v_reset IS DISTINCT FROM p_reset THEN
        missed_reset := v_reset;
        RETURN;
    END IF;
    IF NOT p_kafka THEN
        stored := share_reset(p_group, p_partition, p_offset);
        IF stored <> '{}' THEN
            RETURN;
        END IF;
    END IF;
    stored := ARRAY(SELECT p FROM cursors_commit(p_group, p_slot, p_slot_epoch, p_slot_serial,
                                                   p_partition, p_offset, p_epoch, p_metadata, p_kafka) p ORDER BY p);
END
$$;
