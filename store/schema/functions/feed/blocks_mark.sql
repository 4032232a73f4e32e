-- blocks_mark makes tasks due in distinct blocks of a queue, at the given times or earlier. p_changes
-- counts the partitions of each block that were written or consumed. The commit is asynchronous: a lost
-- mark is made again from the feed, or made up for by a recheck.
--
-- Locks: rows of block_tasks in key order. Indexes: the primary keys.
CREATE FUNCTION blocks_mark(p_queue bigint, p_tasks text[], p_blocks integer[], p_changes integer[], p_due timestamptz[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM set_config('synchronous_commit', 'off', true);
    IF NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = p_queue AND b.kind <> 'ordered') THEN
        p_tasks := array_remove(p_tasks, 'share');
    END IF;
    INSERT INTO block_tasks AS t (queue_id, task, block, due_at, changed_at, changes)
    SELECT p_queue, k.task, b.block, COALESCE(b.due_at, now()), now(), LEAST(b.changes, 250)
      FROM unnest(p_tasks) k(task), unnest(p_blocks, p_changes, p_due) b(block, changes, due_at)
     WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p_queue)
     ORDER BY 2, 3
        ON CONFLICT (queue_id, task, block) DO UPDATE
       SET due_at = LEAST(t.due_at, EXCLUDED.due_at), changed_at = CASE WHEN EXCLUDED.changes > 0 THEN now() ELSE t.changed_at END,
           changes = LEAST(t.changes + EXCLUDED.changes, 250), version = t.version + 1;
END
$$;
