-- cursors_to_locks replaces a group's cursors, which have no live lease, by the state of record locks. Each unfinished
-- offset up to the last begun one gets a row of share_retries, and so does each replay. It returns the partitions with such rows, for retries_rekey.
-- A cursor does not record which jobs were postponed, so every job gets its delay, except jobs that the last lease has not returned.
--
-- Locks: the caller holds the group, the subscription and the cursors, so nobody else inserts these rows of share_partitions.
-- Then those of kafka_unsubscribe. Indexes: the primary keys.
CREATE FUNCTION cursors_to_locks(p_queue bigint, p_group text, p_partitions bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_begun    bigint[] := '{}';
    v_first    bigint;
    c          cursors;
    s          share_progress;
BEGIN
    INSERT INTO share_partitions SELECT unnest(p_partitions), p_group, p_queue;
    INSERT INTO share_progress (partition_id, group_name, next_offset, start_offset, acked_at)
    SELECT x.partition_id, p_group, x.next_offset, x.next_offset, x.committed_at FROM cursors x WHERE x.partition_id = ANY (p_partitions) AND x.group_name = p_group;
    FOR c IN
        SELECT x.* FROM cursors x WHERE x.partition_id = ANY (p_partitions) AND x.group_name = p_group
           AND (x.acked <> '{}' OR x.failing > 0 OR x.not_before > now() OR x.next_offset <= ANY (x.delivered_to) OR x.replay_from IS NOT NULL)
    LOOP
        v_first := cursor_next(c, (SELECT p.start_offset FROM log_partitions p WHERE p.id = c.partition_id));
        s := share_lock(c.partition_id, p_group);
        WITH started AS (
            SELECT j.* FROM started_jobs(c.partition_id, p_group, NULL, v_first, NULL) j
        ), unfinished AS (
            SELECT generate_series(v_first, LEAST(
                       GREATEST(v_first - 1, (SELECT max(j.record_offset) FROM started j), (SELECT max(o) FROM unnest(c.delivered_to) o WHERE c.delivery_as_of = c.committed_at)),
                       (SELECT t.end_offset FROM log_txns t WHERE t.partition_id = c.partition_id ORDER BY t.end_offset DESC LIMIT 1))) AS record_offset
            EXCEPT SELECT unnest(c.acked)
        ), added AS (
            INSERT INTO share_retries AS r (partition_id, group_name, record_offset, due_at, deliveries, failures, last_error, failed_at, held, started)
            SELECT c.partition_id, p_group, u.record_offset, n.until, n.deliveries, COALESCE(j.failures, 0), j.last_error, j.failed_at,
                   (j.state = 'held') IS TRUE, n.deliveries > 0 OR j.state IS NOT NULL OR n.until IS NOT NULL
              FROM unfinished u LEFT JOIN started j USING (record_offset)
             CROSS JOIN LATERAL (SELECT delivery_count(c, u.record_offset) AS deliveries,
                                        CASE WHEN c.not_before > now() AND (j.state IS NOT NULL OR u.record_offset NOT IN (SELECT unnest(c.late_offsets)))
                                             THEN NULLIF(c.not_before, 'infinity') END AS until OFFSET 0) n
            RETURNING r.record_offset
        )
        SELECT count(*), COALESCE(max(a.record_offset) + 1, v_first) INTO s.retries, s.next_offset FROM added a;
        WITH replays AS (
            DELETE FROM cursor_replays r WHERE r.partition_id = c.partition_id AND r.group_name = p_group RETURNING r.*
        ), added AS (
            INSERT INTO share_retries (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, last_error, failed_at, held)
            SELECT r.partition_id, p_group, r.record_offset, NULLIF(r.due_at, 'infinity'), r.deliveries, r.failures, r.dead_segment, r.last_error, r.failed_at,
                   r.due_at = 'infinity'
              FROM replays r
        )
        SELECT s.retries + count(*), count(*) > 0 INTO s.retries, s.replayed FROM replays;
        IF s.retries > 0 THEN
            v_begun := array_append(v_begun, c.partition_id);
        END IF;
        s.skipped := c.acked;
        s.skipped_for := s.reset_id;
        PERFORM share_progress_write(share_skipped_save(s));
    END LOOP;
    DELETE FROM retries r WHERE r.partition_id = ANY (p_partitions) AND r.group_name = p_group;
    DELETE FROM cursors x WHERE x.partition_id = ANY (p_partitions) AND x.group_name = p_group;
    PERFORM kafka_unsubscribe(p_group, ARRAY[p_queue], 'infinity');
    RETURN v_begun;
END
$$;
