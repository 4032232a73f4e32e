-- offsets_commit_fast is the set-based fast path of offsets_commit for the Kafka commits of
-- several groups. A commit is stored whole if its group is no HTTP group and was not reset recently, its slot has the
-- given epoch, all its cursors exist, no later commit has overtaken it, and the log has each
-- offset as the client read it. If it has unchanged offsets, its row of repeated_commits must
-- exist too. It then leaves the same rows as offsets_commit would. Any other
-- commit changes nothing, and the broker sends it to offsets_commit. No cursor may be named twice.
-- It returns the indexes (from 1) of the stored commits, some of them twice.
--
-- Locks: those of offsets_commit, all skipped if locked.
-- Indexes: those of offsets_commit.
CREATE FUNCTION offsets_commit_fast(
    -- One element per commit:
    p_group text[], p_slot integer[], p_slot_epoch bigint[], p_slot_serial bigint[], p_commit_set bigint[], p_settled_from bigint[],
    -- One per offset:
    p_commit integer[], p_partition bigint[], p_offset bigint[], p_epoch integer[], p_metadata bytea[]
) RETURNS integer[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    -- The group's lock and, below, its reset token are those of group_lock.
    v_fenced CONSTANT integer[] := ARRAY(
        SELECT n FROM generate_subscripts(p_group, 1) n
         WHERE pg_try_advisory_xact_lock_shared(hashtextextended(p_group[n], hashtext(current_schema())))
           AND (SELECT true FROM subscriptions b WHERE b.group_name = p_group[n] AND b.protocol = 'http' LIMIT 1) IS NULL
           AND (p_slot_epoch[n] = 0 OR (SELECT true FROM group_slots s WHERE s.slot = p_slot[n] AND s.epoch = p_slot_epoch[n] FOR SHARE SKIP LOCKED)));
    v_unchanged boolean[];  -- for each offset
    v_repeats   integer[];  -- the commits that have an unchanged offset
    v_rows      tid[];
    v_refused   integer[];
    v_stored    integer[];
BEGIN
    IF cardinality(array_remove(p_commit_set, NULL)) > 0 THEN
        SELECT array_agg(c.unchanged ORDER BY i), array_agg(DISTINCT p_commit[i]) FILTER (WHERE c.unchanged) INTO v_unchanged, v_repeats
          FROM generate_subscripts(p_partition, 1) i
          LEFT JOIN LATERAL cursor_unchanged(p_group[p_commit[i]], p_commit_set[p_commit[i]], p_slot_epoch[p_commit[i]], p_settled_from[p_commit[i]],
                                             p_partition[i], p_offset[i], p_epoch[i], p_metadata[i]) c ON true;
    END IF;
    IF v_repeats IS NOT NULL THEN
        v_refused := ARRAY(
            SELECT n FROM unnest(v_repeats) n
             WHERE CASE WHEN n <> ALL (v_fenced) THEN NULL
                        WHEN group_lock(p_group[n], false) IS NULL  -- the lock is held already
                        THEN (SELECT true FROM repeated_commits r WHERE r.commit_set = p_commit_set[n] FOR NO KEY UPDATE SKIP LOCKED) END IS NULL);
    END IF;
    SELECT array_agg(c.ctid ORDER BY i), v_refused || array_agg(p_commit[i]) FILTER (WHERE c.ctid IS NULL AND v_unchanged[i] IS NULL) INTO v_rows, v_refused
      FROM generate_subscripts(p_partition, 1) i
      LEFT JOIN LATERAL (
           SELECT x.ctid FROM cursors x
            WHERE x.partition_id BETWEEN p_partition[i] AND p_partition[i] AND x.group_name = p_group[p_commit[i]]
              AND p_commit[i] = ANY (v_fenced) AND v_unchanged[i] IS NULL
              AND ((x.slot_epoch, x.slot_serial) > (NULLIF(p_slot_epoch[p_commit[i]], 0), p_slot_serial[p_commit[i]])) IS NOT TRUE
              AND (SELECT true FROM calls k WHERE k.id = left(encode(sha256(convert_to(p_group[p_commit[i]], 'UTF8')), 'hex'), 32)::uuid) IS NULL
              AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition[i]))
              AND p_offset[i] <= COALESCE((SELECT t.end_offset + 1 FROM log_txns t WHERE t.partition_id = p_partition[i]
                                            ORDER BY t.end_offset DESC LIMIT 1), 0)
              AND (p_epoch[i] <= 0 OR p_epoch[i] >= (SELECT e.epoch FROM cluster e)
                   OR (SELECT g.leader_epoch > p_epoch[i] AND g.base_offset < p_offset[i] FROM log_segments g
                        WHERE g.partition_id = p_partition[i] AND g.end_offset >= GREATEST(p_offset[i], 1) - 1
                        ORDER BY g.end_offset LIMIT 1) IS NOT TRUE)
            ORDER BY x.partition_id DESC LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) c ON true;  -- newest version first; see ordered/README.md
    WITH stored AS (
        UPDATE cursors c
           SET next_offset = p_offset[i], committed = NULL, leader_epoch = p_epoch[i], metadata = p_metadata[i], kafka = true,
               commit_set = p_commit_set[p_commit[i]],
               committed_at = clock_timestamp(), lease_id = NULL, lease_end = NULL, lease_until = NULL, not_before = NULL, acked = '{}',
               slot_epoch = COALESCE(NULLIF(p_slot_epoch[p_commit[i]], 0), c.slot_epoch),
               slot_serial = CASE WHEN p_slot_epoch[p_commit[i]] = 0 THEN c.slot_serial ELSE p_slot_serial[p_commit[i]] END
          FROM generate_subscripts(v_rows, 1) i
         WHERE c.ctid = v_rows[i] AND (p_commit[i] = ANY (v_refused)) IS NOT TRUE
        RETURNING p_commit[i] AS n
    )
    SELECT array_agg(DISTINCT s.n) INTO v_stored FROM stored s;
    IF v_repeats IS NOT NULL THEN
        v_repeats := ARRAY(SELECT n FROM unnest(v_repeats) n WHERE n <> ALL (v_refused));
        UPDATE repeated_commits r SET repeated_at = clock_timestamp() WHERE r.commit_set = ANY (ARRAY(SELECT p_commit_set[n] FROM unnest(v_repeats) n));
    END IF;
    RETURN v_stored || v_repeats;
END
$$;
