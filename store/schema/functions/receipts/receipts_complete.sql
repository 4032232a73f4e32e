-- receipts_complete finishes those of a group's jobs in a partition that have a receipt, and deletes their dead letters and outcomes.
-- p_ids has their messages' ids. It returns how many jobs it has finished, and is idempotent. It leaves a job that cannot be
-- finished yet, because it is about to become a dead letter or p_acked_max others are finished ahead of the group.
--
-- The jobs of a cursor or of a live lease end by one ack, and the others one by one, as by a cancellation. A job's holder gets a
-- row of canceled_deliveries. So its later ack does not fail its other acks.
--
-- Locks: the subscription (shared); that of share_lock, or the cursor; those of acks_apply, and of share_cancel or cursor_cancel;
-- canceled_deliveries; the receipts; those of dead_letters_delete; job_outcomes, skipped if locked.
-- Indexes: dead_letters_place and the primary keys.
CREATE FUNCTION receipts_complete(p_partition bigint, p_group text, p_offsets bigint[], p_ids bytea[], p_acked_max integer) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied CONSTANT integer := 0;
    v_kind    text;
    v_offsets bigint[];
    v_ended   bigint[] := '{}';
    v_holders text[] := '{}';  -- for each of v_ended
    v_letters bigint[];
    v_offset  bigint;
    v_delayed bigint;  -- it is left to cursor_cancel, which ends the partition's retry delay
    s         share_progress;
    c         cursors;
    r         record;
BEGIN
    SELECT b.kind INTO v_kind FROM subscriptions b
     WHERE b.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = p_partition) AND b.group_name = p_group FOR KEY SHARE;
    s := share_lock(p_partition, p_group);
    SELECT x.* INTO c FROM cursors x WHERE x.partition_id = p_partition AND x.group_name = p_group FOR NO KEY UPDATE;
    v_offsets := ARRAY(SELECT o FROM unnest(p_offsets) o, job_receipt(p_partition, p_group, o) ORDER BY o);
    IF c.not_before > clock_timestamp() THEN
        SELECT j.record_offset INTO v_delayed FROM started_jobs(p_partition, p_group, 'retrying', c.next_offset, NULL) j WHERE j.record_offset = ANY (v_offsets) LIMIT 1;
    END IF;

    FOR r IN
        SELECT h.lease, array_agg(h.o) AS offsets FROM (
            SELECT CASE WHEN c.lease_until > clock_timestamp() AND o <= c.lease_end THEN c.lease_id::text
                        WHEN o IN (SELECT unnest(c.late_offsets)) THEN c.late_lease::text END AS lease, o FROM unnest(v_offsets) o
             WHERE o >= c.next_offset AND o NOT IN (SELECT unnest(c.acked)) AND o IS DISTINCT FROM v_delayed
             UNION ALL
            SELECT x.member, o FROM unnest(v_offsets) o
             CROSS JOIN LATERAL (SELECT y.* FROM share_ranges y WHERE y.partition_id = p_partition AND y.group_name = p_group AND y.last_offset >= o
                                  ORDER BY y.last_offset LIMIT 1) x
             WHERE v_kind = 'unordered' AND x.first_offset <= o AND x.state = 'acquired' AND x.due_at > clock_timestamp()) h
         GROUP BY h.lease
    LOOP
        IF c_applied = (acks_apply(jsonb_build_array(jsonb_build_object(
               'group', p_group, 'partition', p_partition, 'lease', r.lease, 'unordered', s.version IS NOT NULL,
               'offsets', r.offsets, 'outcomes', array_fill('completed'::text, ARRAY[cardinality(r.offsets)]))), p_acked_max) -> 0 -> 'status')::integer THEN
            v_ended := v_ended || r.offsets;
            v_holders := v_holders || array_fill(r.lease, ARRAY[cardinality(r.offsets)]);
        END IF;
    END LOOP;
    FOR v_offset IN SELECT unnest(v_offsets) EXCEPT SELECT unnest(v_ended) ORDER BY 1 LOOP
        IF c.partition_id IS NOT NULL THEN
            r := cursor_cancel(p_partition, p_group, v_offset, p_acked_max);
        ELSIF s.version IS NOT NULL THEN
            r := share_cancel(share_lock(p_partition, p_group), v_offset, p_acked_max);
        ELSE
            EXIT;  -- the group is deleted, and only its dead letters are left
        END IF;
        IF r.was NOT IN ('finished', 'dead', 'full') THEN
            v_ended := array_append(v_ended, v_offset);
            v_holders := array_append(v_holders, r.holder);
        END IF;
    END LOOP;

    INSERT INTO canceled_deliveries (holder, partition_id, group_name, record_offset, message_id)
    SELECT e.holder, p_partition, p_group, e.o, COALESCE(p_ids[array_position(p_offsets, e.o)], '') FROM unnest(v_ended, v_holders) e(o, holder) WHERE e.holder IS NOT NULL
        ON CONFLICT DO NOTHING;
    UPDATE job_receipts x SET holder = v_holders[array_position(v_ended, x.record_offset)]
     WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset = ANY (v_ended)
       AND x.record_offset BETWEEN (SELECT min(o) FROM unnest(v_ended) o) AND (SELECT max(o) FROM unnest(v_ended) o)  -- ANY may only filter
       AND x.generation = (SELECT g.generation FROM job_generation(p_partition, p_group, x.record_offset) g);
    v_letters := ARRAY(SELECT l.id FROM unnest(v_offsets) o
                        CROSS JOIN LATERAL (SELECT x.* FROM dead_letters x WHERE x.partition_id = p_partition AND x.record_offset BETWEEN o AND o
                                             ORDER BY x.record_offset OFFSET 0) l
                        WHERE l.group_name = p_group AND l.replay IS NULL);
    IF v_letters <> '{}' THEN
        PERFORM dead_letters_delete(gen_random_uuid(), v_letters);
    END IF;
    DELETE FROM job_outcomes o WHERE o.ctid = ANY (ARRAY(
        SELECT j.ctid FROM unnest(v_offsets) u(off)
         CROSS JOIN LATERAL (SELECT x.ctid FROM job_outcomes x WHERE x.partition_id = p_partition AND x.record_offset = u.off AND x.group_name = p_group
                                FOR UPDATE SKIP LOCKED) j));
    RETURN cardinality(v_ended) + cardinality(v_letters);
END
$$;
