-- blocks_advance makes the tasks p_tasks due in these blocks of a queue:
--   - the blocks that the next p_limit entries of the feed have written;
--   - new blocks;
--   - all blocks, ten a second, if the queue's options or subscriptions have changed, or the database
--     was restored from a dump;
--   - one more block every 10 seconds, in turn, but each at most every 5 minutes. This recheck finds
--     the changes that no broker has reported.
-- It returns whether the feed has more entries.
--
-- Locks: an advisory lock of the queue; if it is taken, the call does nothing. Then those of blocks_mark.
-- Indexes: log_txns_feed, those of partition_count and the primary keys.
CREATE FUNCTION blocks_advance(p_queue bigint, p_tasks text[], p_limit integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_first   CONSTANT integer := 4;
    c_size    CONSTANT integer := 250;
    k         block_checkpoints;
    v_basis   text;
    v_end     integer;
    v_written bigint[];
    v_more    boolean;
    v_recheck integer;
    m         record;
BEGIN
    IF NOT pg_try_advisory_xact_lock(hashtextextended(p_queue::text, hashtext(current_schema())::bigint + 3)) THEN
        RETURN false;
    END IF;
    SELECT md5(concat_ws(' ', to_jsonb(q) - '{version, partitions}'::text[], (SELECT concat_ws(' ', c.system_identifier, c.home) FROM cluster c),
                         (SELECT string_agg(b.group_name || ' ' || (SELECT v.version FROM basis_version(q.id, b.group_name) v), ' ' ORDER BY b.group_name)
                            FROM subscriptions b WHERE b.queue_id = q.id))),
           (SELECT (c.partitions + c_size - 1) / c_size FROM partition_count(p_queue) c)
      INTO v_basis, v_end FROM queues q WHERE q.id = p_queue AND (q.deleted_at IS NULL) IS TRUE;
    IF COALESCE(v_end, 0) <= c_first THEN
        RETURN false;
    END IF;
    SELECT x.* INTO k FROM block_checkpoints x WHERE x.queue_id = p_queue;
    IF NOT FOUND THEN
        k := ROW(p_queue, v_basis, NULL, c_first, c_first, now());
    END IF;

    SELECT f.* INTO v_written, k.feed_position, v_more FROM feed_read(p_queue, k.feed_position, p_limit) f;
    IF v_more AND v_end * c_size <= p_limit THEN  -- visiting all blocks costs less than reading on
        k.end_block := c_first;
        k.feed_position := pg_current_snapshot();
        v_more := false;
    END IF;
    IF now() NOT BETWEEN k.rechecked_at AND k.rechecked_at + GREATEST(interval '10 seconds', interval '5 minutes' / (v_end - c_first)) THEN
        v_recheck := k.recheck_block;
        k.recheck_block := CASE WHEN v_recheck + 1 < v_end THEN v_recheck + 1 ELSE c_first END;
        k.rechecked_at := now();
    END IF;
    IF v_written = '{}' AND v_recheck IS NULL AND k.end_block >= v_end AND k.basis = v_basis THEN
        RETURN false;
    END IF;

    SELECT array_agg(b.block) AS blocks, array_agg(b.changes) AS changes, array_agg(b.due_at) AS due INTO m
      FROM (SELECT a.block, sum(a.changes)::integer AS changes, min(a.due_at) AS due_at
              FROM (SELECT (SELECT x.number / c_size FROM log_partitions x WHERE x.id = u.id) AS block, 1 AS changes, now() AS due_at FROM unnest(v_written) u(id)
                     UNION ALL SELECT generate_series(k.end_block, v_end - 1), c_size, now()
                     UNION ALL SELECT n, 0, now() + (n - c_first) * interval '100 milliseconds' FROM generate_series(c_first, v_end - 1) n WHERE k.basis <> v_basis
                     UNION ALL SELECT v_recheck, 0, now()) a
             WHERE a.block >= c_first GROUP BY a.block) b;
    PERFORM blocks_mark(p_queue, p_tasks, m.blocks, m.changes, m.due);
    INSERT INTO block_checkpoints VALUES (p_queue, v_basis, k.feed_position, v_end, k.recheck_block, k.rechecked_at)
        ON CONFLICT (queue_id) DO UPDATE
       SET basis = EXCLUDED.basis, feed_position = EXCLUDED.feed_position, end_block = EXCLUDED.end_block,
           recheck_block = EXCLUDED.recheck_block, rechecked_at = EXCLUDED.rechecked_at;
    RETURN v_more;
END
$$;
