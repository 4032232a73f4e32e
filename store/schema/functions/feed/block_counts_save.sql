-- block_counts_save replaces the counts of a block, unless a later visit has stored its own.
-- p_counts is a JSON array of store.BlockCount. The commit is asynchronous, like that of the visit's end.
--
-- Locks: the row of the block's count task. Indexes: the primary keys.
CREATE FUNCTION block_counts_save(p_queue bigint, p_block integer, p_version bigint, p_counts json) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM set_config('synchronous_commit', 'off', true) FROM block_tasks t WHERE (t.queue_id, t.task, t.block) = (p_queue, 'count', p_block) FOR UPDATE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    IF EXISTS (SELECT FROM block_counts x WHERE x.queue_id = p_queue AND x.block = p_block AND x.version > p_version) THEN
        RETURN;
    END IF;
    DELETE FROM block_counts x WHERE x.queue_id = p_queue AND x.block = p_block;
    INSERT INTO block_counts (queue_id, block, group_name, version, group_set, subscription, kind, partitions, positions, behind, leases, pending,
                              furthest, committed_at, oldest_at, ready_at, offset_sum, appended, appended_bytes, size_bytes, deleted)
    SELECT p_queue, p_block, COALESCE(c."Group", ''), p_version, bit_xor(hashtextextended(concat(c."Group", ' ', b.version), 0)) OVER (), b.version,
           c."Kind", c."Partitions", c."Positions", c."Behind", c."Leases", c."Pending", c."Furthest", c."CommittedAt", c."OldestAt", c."ReadyAt",
           c."OffsetSum", c."Appended", c."AppendedBytes", c."SizeBytes", c."Deleted"
      FROM json_to_recordset(p_counts) c(
               "Group" text, "Kind" text, "Partitions" integer, "Positions" integer, "Behind" integer, "Leases" integer, "Pending" bigint,
               "Furthest" bigint, "CommittedAt" timestamptz, "OldestAt" timestamptz, "ReadyAt" timestamptz, "OffsetSum" double precision,
               "Appended" bigint, "AppendedBytes" bigint, "SizeBytes" bigint, "Deleted" bigint)
      LEFT JOIN LATERAL basis_version(p_queue, c."Group") b ON true;
END
$$;
