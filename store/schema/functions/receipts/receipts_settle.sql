-- receipts_settle marks the given receipts as settled if they need no more work, and returns the others' positions, from 1.
-- A receipt needs work while it counts and its job is unfinished, has a dead letter, or has an outcome other than completed.
--
-- Only this function marks the receipt of an application, and only after the job's end has become visible. A snapshot that still
-- shows the lease is therefore older than settled_at, however long that commit has waited for a standby.
--
-- Locks: the receipts, skipped if locked. Indexes: dead_letters_place and the primary keys.
CREATE FUNCTION receipts_settle(p_partitions bigint[], p_groups text[], p_offsets bigint[], p_generations integer[]) RETURNS SETOF integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    WITH places AS MATERIALIZED (  -- without those whose queue was deleted
        SELECT d.id, d.name, d.positions, g.next_offset, g.acked, g.lowest, s.progress, p.start_offset,
               (s.progress).version IS NULL AND (SELECT true FROM cursors c WHERE c.partition_id = d.id AND c.group_name = d.name) IS NULL AS group_deleted
          FROM (SELECT u.id, u.name COLLATE "C", array_agg(u.i) AS positions FROM unnest(p_partitions, p_groups) WITH ORDINALITY u(id, name, i) GROUP BY 1, 2) d
         CROSS JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = d.id LIMIT 1) p
         CROSS JOIN LATERAL group_position(d.id, d.name, NULL) g
          LEFT JOIN LATERAL (SELECT x AS progress FROM share_progress x WHERE x.partition_id = d.id AND x.group_name = d.name ORDER BY x.version DESC LIMIT 1) s ON true
         WHERE (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p.queue_id)
    ), open AS MATERIALIZED (
        SELECT j.i FROM places d, LATERAL (SELECT i::integer, p_offsets[i] AS o FROM unnest(d.positions) i) j
         WHERE CASE WHEN p_generations[j.i] <> (SELECT g.generation FROM job_generation(d.id, d.name, j.o) g) THEN false
                    WHEN (SELECT true FROM job_outcomes x WHERE x.partition_id = d.id AND x.record_offset = j.o AND x.group_name = d.name) THEN true
                    WHEN (SELECT true FROM (SELECT x.* FROM dead_letters x WHERE x.partition_id = d.id AND x.record_offset BETWEEN j.o AND j.o ORDER BY x.record_offset OFFSET 0) l
                           WHERE l.group_name = d.name AND l.replay IS NULL LIMIT 1) THEN true
                    WHEN d.group_deleted OR j.o < d.lowest THEN false
                    -- A deleted message is finished unless it is leased or replayed. job_state has that rule.
                    WHEN CASE WHEN j.o >= d.next_offset THEN j.o <> ALL (d.acked) ELSE share_unfinished(d.progress, j.o) END
                         OR is_replayed(d.id, d.name, j.o)
                    THEN j.o >= d.start_offset OR (job_state(d.id, d.name, j.o)).state <> 'finished' END
    ), settled AS (
        UPDATE job_receipts r SET settled_at = clock_timestamp() WHERE r.ctid = ANY (ARRAY(
            SELECT y.ctid FROM (SELECT generate_subscripts(p_offsets, 1) EXCEPT SELECT o.i FROM open o) u(i)
             CROSS JOIN LATERAL (SELECT x.ctid, x.settled_at FROM job_receipts x
                                  WHERE x.partition_id = p_partitions[u.i] AND x.group_name = p_groups[u.i] AND x.record_offset = p_offsets[u.i]
                                    AND x.generation = p_generations[u.i] LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) y
             WHERE y.settled_at IS NULL))
    )
    SELECT o.i FROM open o ORDER BY o.i;
END
$$;
