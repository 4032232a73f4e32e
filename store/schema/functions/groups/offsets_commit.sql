-- offsets_commit stores a group's offsets with cursors_commit, unless that could undo a reset: a seek or a deletion.
--
-- A Kafka commit must pass the token of the group's latest reset as p_reset, which
-- proves that it was sent after that reset. Otherwise nothing is stored and the token
-- is returned. A broker that is still waiting sends the commit again with the token;
-- a commit that was abandoned and arrives late has no effect.
-- A seek (p_kafka false) is always stored, and is itself a reset. Its partitions belong to
-- one queue. If the group is not ordered there, share_reset stores it.
--
-- A Kafka commit for an HTTP group without Kafka members comes from a tool. It skips jobs as a seek does.
--
-- A Kafka commit with p_commit_set names no partition twice. It passes only its changed offsets to cursors_commit;
-- see cursor_unchanged. If the slot has moved, cursors_commit refuses the whole commit, even without any offset.
--
-- Locks: those of group_lock, then those of cursors_commit or share_reset, those of skips_add, then the row of repeated_commits.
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
    p_commit_set   bigint DEFAULT NULL,
    p_settled_from bigint DEFAULT NULL,
    OUT stored       bigint[], -- the result of cursors_commit and the unchanged partitions, ascending
    OUT missed_reset uuid      -- if not null, nothing was stored
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_fenced    CONSTANT bigint[] := '{-1}';
    v_reset     CONSTANT uuid := group_lock(p_group, NOT p_kafka);
    v_unchanged bigint[];
    v_skips     group_skips[];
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
    IF p_kafka AND p_commit_set IS NOT NULL THEN
        SELECT array_agg(u.id) FILTER (WHERE c.unchanged),
               array_agg(u.id) FILTER (WHERE c.unchanged IS NULL), array_agg(u.next_offset) FILTER (WHERE c.unchanged IS NULL),
               array_agg(u.epoch) FILTER (WHERE c.unchanged IS NULL), array_agg(u.metadata) FILTER (WHERE c.unchanged IS NULL)
          INTO v_unchanged, p_partition, p_offset, p_epoch, p_metadata
          FROM (SELECT unnest(p_partition), unnest(p_offset), unnest(p_epoch), unnest(p_metadata)) u(id, next_offset, epoch, metadata)
          LEFT JOIN LATERAL cursor_unchanged(p_group, p_commit_set, p_slot_epoch, p_settled_from, u.id, u.next_offset, u.epoch, u.metadata) c ON true;
    END IF;
    IF p_kafka AND EXISTS (SELECT FROM subscriptions b WHERE b.group_name = p_group AND b.protocol = 'http') THEN
        SELECT skips_of_seek(p_group, array_agg(u.id ORDER BY u.i), array_agg(u.target ORDER BY u.i)) INTO v_skips
          FROM unnest(p_partition, p_offset) WITH ORDINALITY u(id, target, i)
         WHERE (SELECT group_members(p_slot, convert_to(p_group, 'UTF8'))) = 0
           AND (SELECT b.protocol = 'http' FROM subscriptions b
                 WHERE b.group_name = p_group AND b.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id));
    END IF;
    stored := ARRAY(SELECT p FROM cursors_commit(p_group, p_slot, p_slot_epoch, p_slot_serial,
                                                   p_partition, p_offset, p_epoch, p_metadata, p_kafka, p_commit_set) p ORDER BY p);
    IF v_skips <> '{}' THEN
        PERFORM skips_add(v_skips, ARRAY(  -- not where a later commit has overtaken this one
            SELECT u.id FROM unnest(stored) u(id)
             WHERE p_slot_epoch = 0 OR (SELECT (c.slot_epoch, c.slot_serial) = (p_slot_epoch, p_slot_serial) FROM cursors c
                                         WHERE c.partition_id = u.id AND c.group_name = p_group)));
    END IF;
    IF v_unchanged IS NOT NULL AND stored <> c_fenced THEN
        INSERT INTO repeated_commits (commit_set, repeated_at) VALUES (p_commit_set, clock_timestamp())
        ON CONFLICT (commit_set) DO UPDATE SET repeated_at = clock_timestamp();
        stored := ARRAY(SELECT unnest(v_unchanged || stored) ORDER BY 1);
    END IF;
END
$$;
