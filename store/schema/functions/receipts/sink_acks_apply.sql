-- sink_acks_apply is the body of sink_ack. It completes or dead-letters records of an ordered group's lease, all or none, and moves the
-- cursors in the caller's transaction. So that transaction's rows commit only with the one ack that each record can get.
--
-- p_acks is an array of runs of consecutive offsets: {"partition", "first", "last"}. A run with a "reason" becomes dead letters.
-- A later release's function must accept the same, because a sink calls the newest one.
--
-- It raises QJ001 if the lease does not hold all the records, and QJ005 if the database does not know the lease at all.
--
-- Locks: the cursors in ascending partition, those of acks_fast, earlier dead letters in ascending id, then those of acks_apply.
-- Indexes: dead_letters_place and the primary keys.
CREATE FUNCTION sink_acks_apply(p_lease uuid, p_acks jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied     CONSTANT integer := 0;
    c_records_max CONSTANT integer := 10000;  -- of a pop, and store.AckedMax
    v_lease       leases;
    v_done        bigint[];  -- the partitions that the fast path has served
    v_rest        jsonb;
    k             record;
BEGIN
    SELECT l.* INTO v_lease FROM leases l WHERE l.id = p_lease;
    IF NOT FOUND THEN
        RAISE SQLSTATE 'QJ005' USING MESSAGE = format('this database has no lease %s', p_lease);
    END IF;
    SELECT sum(r.last - r.first + 1) <= c_records_max AND bool_and((r.first BETWEEN 0 AND r.last AND r.partition = ANY (v_lease.partitions)) IS TRUE) AS valid
      INTO k FROM jsonb_to_recordset(p_acks) r(partition bigint, first bigint, last bigint);
    IF k.valid IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE = format('the acks must name 1 to %s records in the partitions of the lease', c_records_max);
    END IF;
    PERFORM prefix_check('complete', 'complete_prefix_any()', 'complete_needs_prefix()', 'complete the jobs of', (SELECT q.name FROM queues q WHERE q.id = d.queue_id))
       FROM (SELECT DISTINCT (SELECT p.queue_id FROM log_partitions p WHERE p.id = r.partition) FROM jsonb_to_recordset(p_acks) r(partition bigint)) d(queue_id)
      WHERE d.queue_id IS NOT NULL;

    -- Brokers wait for the cursors until the commit, so a caller that does not send it at once loses its session.
    PERFORM set_config('idle_in_transaction_session_timeout', '1s', true);
    IF current_setting('synchronous_commit') IN ('off', 'local') THEN
        PERFORM set_config('synchronous_commit', 'on', true);
    END IF;

    -- The fast path skips locked cursors, so it needs all of them first. It serves the partitions with one run of completed records.
    SELECT array_agg(d.partition) FILTER (WHERE d.plain) AS partitions, array_agg(d.first) FILTER (WHERE d.plain) AS firsts,
           array_agg(d.last) FILTER (WHERE d.plain) AS lasts, count(*) FILTER (WHERE d.plain)::integer AS n
      INTO k
      FROM (SELECT r.partition, min(r.first) AS first, max(r.last) AS last, count(*) = 1 AND count(r.reason) = 0 AS plain
              FROM jsonb_to_recordset(p_acks) r(partition bigint, first bigint, last bigint, reason text) GROUP BY r.partition ORDER BY r.partition) d
     CROSS JOIN LATERAL (SELECT FROM cursors c WHERE c.partition_id = d.partition AND c.group_name = v_lease.group_name FOR NO KEY UPDATE) locked;
    IF k.n > 0 THEN
        v_done := ARRAY(SELECT k.partitions[(e -> 0)::integer] FROM jsonb_array_elements(acks_fast(
            gen_random_uuid(), array_fill(v_lease.group_name::text, ARRAY[k.n]), k.partitions, array_fill(p_lease, ARRAY[k.n]), k.firsts, k.lasts)) e);
    END IF;

    -- After a seek, a record may have a dead letter from its earlier run. A replay of that would write it again.
    UPDATE dead_letters l SET replay = 'done' WHERE l.ctid = ANY (ARRAY(
        SELECT y.ctid FROM (
            SELECT x.id FROM jsonb_to_recordset(p_acks) r(partition bigint, first bigint, last bigint)
             CROSS JOIN LATERAL (SELECT z.* FROM dead_letters z WHERE z.partition_id = r.partition AND z.record_offset BETWEEN r.first AND r.last
                                  ORDER BY z.record_offset OFFSET 0) x
             WHERE x.group_name = v_lease.group_name AND x.replay IS NULL ORDER BY x.id) d
         CROSS JOIN LATERAL (SELECT x.ctid FROM dead_letters x WHERE x.id = d.id LIMIT 1 FOR NO KEY UPDATE) y));

    SELECT jsonb_agg(a ORDER BY a.partition) INTO v_rest FROM (
        SELECT v_lease.group_name AS "group", r.partition, p_lease AS lease, true AS consumer, array_agg(o) AS offsets,
               array_agg(CASE WHEN r.reason IS NULL THEN 'completed' ELSE 'dlq' END) AS outcomes, array_agg(left(COALESCE(r.reason, ''), 1000)) AS reasons
          FROM (SELECT x.* FROM jsonb_to_recordset(p_acks) x(partition bigint, first bigint, last bigint, reason text)
                 WHERE (x.partition = ANY (v_done)) IS NOT TRUE OFFSET 0) r, generate_series(r.first, r.last) o
         GROUP BY r.partition) a;
    IF v_rest IS NOT NULL THEN
        IF EXISTS (SELECT FROM jsonb_to_recordset(acks_apply(v_rest, c_records_max)) r(status integer, repeated boolean, canceled jsonb)
                    WHERE r.status <> c_applied OR r.repeated OR r.canceled IS NOT NULL)
        THEN
            RAISE SQLSTATE 'QJ001' USING MESSAGE = format('lease %s has ended, or one of its records was acknowledged or canceled', p_lease);
        END IF;
    END IF;
END
$$;
