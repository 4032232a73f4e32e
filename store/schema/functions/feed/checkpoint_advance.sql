-- checkpoint_advance is one step of keeping a group's checkpoint current. It checks up to p_limit
-- partitions from each of three sources, and leaves a row of unfinished_partitions for those that
-- are unfinished:
--   1 the feed after the checkpoint, which then moves;
--   2 the partitions that the checkpoint has yet to scan;
--   3 the rows that are due, after (p_after_due, p_after_partition).
-- behind says that 1 or 2 has more. resolved counts the rows of 3 that are no longer due. last_due
-- and last_partition are null unless 3 has more.
--
-- A checkpoint whose basis has changed starts again. If the group is gone, or has no checkpoint and
-- p_create is false, the step deletes its rows instead.
--
-- An old snapshot keeps the rows that the steps delete. So a row that is due at once gets the time rows_from, and
-- readers start there. After many deletions, a step that has read all due rows moves them and that time ahead.
--
-- A change that commits after a partition was checked leaves a feed entry after the new position,
-- or a row that this call has not read. The commit is asynchronous, because a lost step is repeated.
--
-- Locks: an advisory lock of the queue and group. Its holder is the only writer of the rows that it
-- changes. If it is taken, the step does nothing.
-- Indexes: log_txns_feed, log_partitions_queue_id_number_key and the primary keys.
CREATE FUNCTION checkpoint_advance(
    p_queue bigint, p_group text, p_create boolean, p_limit integer, p_after_due timestamptz, p_after_partition bigint,
    OUT behind boolean, OUT resolved integer, OUT last_due timestamptz, OUT last_partition bigint
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now      CONSTANT timestamptz := statement_timestamp();
    v_stored   group_checkpoints;
    k          group_checkpoints;
    v_basis    text;
    v_moved    boolean;
    v_written  bigint[];
    v_scanned  bigint[];
    v_rows     unfinished_partitions[];
BEGIN
    behind := false;
    resolved := 0;
    IF NOT pg_try_advisory_xact_lock(hashtextextended(p_queue || ' ' || p_group, hashtext(current_schema())::bigint + 2)) THEN
        RETURN;
    END IF;
    PERFORM set_config('synchronous_commit', 'off', true);
    SELECT x.* INTO k FROM group_checkpoints x WHERE x.queue_id = p_queue AND x.group_name = p_group;
    v_stored := k;
    SELECT b.basis INTO v_basis FROM checkpoint_basis(p_queue, p_group) b;
    IF v_basis IS NULL OR k.basis IS NULL AND NOT p_create THEN
        DELETE FROM group_checkpoints x WHERE x.queue_id = p_queue AND x.group_name = p_group;
        DELETE FROM unfinished_partitions u WHERE u.ctid = ANY (ARRAY(
            SELECT x.ctid FROM unfinished_partitions x WHERE x.queue_id = p_queue AND x.group_name = p_group
             ORDER BY x.due_at, x.partition_id LIMIT p_limit));
        GET DIAGNOSTICS resolved = ROW_COUNT;
        behind := resolved = p_limit;
        RETURN;
    END IF;
    IF k.basis IS DISTINCT FROM v_basis THEN
        k.feed_position := NULL;
        k.scan_from := 0;
    END IF;

    SELECT f.* INTO v_written, k.feed_position, behind FROM feed_read(p_queue, k.feed_position, p_limit) f;
    v_moved := v_written <> '{}' OR k.scan_from IS NOT NULL;
    SELECT array_agg(p.id), CASE WHEN count(*) = p_limit THEN max(p.number) + 1 END INTO v_scanned, k.scan_from
      FROM (SELECT x.id, x.number FROM log_partitions x WHERE x.queue_id = p_queue AND x.number >= k.scan_from ORDER BY x.number LIMIT p_limit) p;
    behind := behind OR k.scan_from IS NOT NULL;
    IF (k.rows_from > '-infinity') IS NOT TRUE THEN
        k.rows_from := LEAST(v_now, (SELECT x.due_at FROM unfinished_partitions x
                                      WHERE x.queue_id = p_queue AND x.group_name = p_group AND x.due_at > '-infinity' ORDER BY x.due_at LIMIT 1));
        k.deleted_rows := 0;
    END IF;
    v_rows := ARRAY(SELECT x FROM checkpoint_rows(p_queue, p_group, k.rows_from, p_after_due, p_after_partition, v_now, p_limit) x);
    IF (p_after_due, p_after_partition) = ('-infinity', 0) AND cardinality(v_rows) < p_limit
       AND k.deleted_rows >= checkpoint_dead_rows_max() + cardinality(v_rows) THEN
        k.rows_from := v_now + interval '1 microsecond';
        k.deleted_rows := -cardinality(v_rows);  -- their dead rows stay behind
    END IF;
    last_due := v_rows[p_limit].due_at;
    last_partition := v_rows[p_limit].partition_id;

    WITH unfinished AS MATERIALIZED (
        -- A held partition is checked daily, because only a row that is due is ever deleted.
        SELECT c.id, CASE u.due_at WHEN 'infinity' THEN date_trunc('day', v_now, 'UTC') + interval '24 hours' ELSE u.due_at END AS due_at
          FROM (SELECT unnest(v_written || v_scanned) UNION SELECT r.partition_id FROM unnest(v_rows) r) c(id)
         CROSS JOIN LATERAL unfinished(c.id, p_group) u
    ), outdated AS (
        SELECT r.partition_id, r.due_at, r.xact FROM unnest(v_rows) r
        EXCEPT SELECT u.id, GREATEST(u.due_at, k.rows_from), 0 FROM unfinished u
    ), deleted AS (
        DELETE FROM unfinished_partitions u WHERE u.ctid = ANY (ARRAY(
            SELECT (SELECT x.ctid FROM unfinished_partitions x
                     WHERE x.queue_id = p_queue AND x.group_name = p_group AND x.due_at = o.due_at AND x.partition_id = o.partition_id AND x.xact = o.xact)
              FROM outdated o))
    ), added AS (
        INSERT INTO unfinished_partitions (queue_id, group_name, due_at, partition_id, xact)
        SELECT p_queue, p_group, GREATEST(u.due_at, k.rows_from), u.id, 0 FROM unfinished u
            ON CONFLICT DO NOTHING
    )
    -- If the basis has changed since it was read, the checkpoint is stored as outdated.
    SELECT count(*), COALESCE((SELECT b.basis FROM checkpoint_basis(p_queue, p_group) b WHERE b.basis = v_basis), '')
      INTO resolved, k.basis FROM outdated;

    k.deleted_rows := k.deleted_rows + resolved;
    IF v_moved OR k.basis = '' OR (k.rows_from, k.deleted_rows) IS DISTINCT FROM (v_stored.rows_from, v_stored.deleted_rows) THEN
        INSERT INTO group_checkpoints (queue_id, group_name, basis, feed_position, scan_from, rows_from, deleted_rows)
        VALUES (p_queue, p_group, k.basis, k.feed_position, k.scan_from, k.rows_from, k.deleted_rows)
            ON CONFLICT (queue_id, group_name) DO UPDATE
           SET basis = EXCLUDED.basis, feed_position = EXCLUDED.feed_position, scan_from = EXCLUDED.scan_from,
               rows_from = EXCLUDED.rows_from, deleted_rows = EXCLUDED.deleted_rows;
    END IF;
END
$$;
