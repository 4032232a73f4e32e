-- append_claim is a step of append. It claims the ids of the segments from p_first on whose queues have
-- dedup_queue_wide. Each new id's row of dedup_index stays locked until the commit. It points to the id's
-- offset in this append, unless it already points to an original: a stored message that makes the id a duplicate.
--
--   originals  those originals, or null
--   busy       the segments that must be sent again, because an earlier segment has one of their new ids. Without
--              p_wait, it lists all claiming segments if the wait for one id's lock exceeds 50 ms
--
-- Locks: dedup_index in key order, for all segments at once. The caller holds the partitions p_locked.
-- Indexes: the primary keys.
CREATE FUNCTION append_claim(
    p_wait boolean, p_now timestamptz, p_first integer, p_locked bigint[], p_partition bigint[], p_hashed integer[], p_hashes uuid[],
    OUT originals dedup_original[], OUT busy integer[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_nil     CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    c_many    CONSTANT integer := 64;
    v_timeout CONSTANT text := current_setting('lock_timeout');
    -- One element per id:
    v_segment   integer[];
    v_position  integer[];
    v_queue     bigint[];
    v_hash      uuid[];
    v_partition bigint[];
    v_offset    bigint[];
    v_stored    timestamptz[];
BEGIN
    SELECT array_agg(u.s), array_agg(h.i::integer), array_agg(p.queue_id), array_agg(h.hash), array_agg(u.id),
           array_agg(COALESCE(t.end_offset, -1) + h.i), array_agg(GREATEST(p_now, t.created_at))
      INTO v_segment, v_position, v_queue, v_hash, v_partition, v_offset, v_stored
      FROM (SELECT x.s::integer, x.id, x.n, (sum(x.n) OVER (ORDER BY x.s))::integer AS last
              FROM unnest(p_partition, p_hashed) WITH ORDINALITY x(id, n, s)) u
     CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
     CROSS JOIN LATERAL (SELECT x.dedup_queue_wide AND x.dedup_window_seconds > 0 AS wide FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
      LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at FROM log_txns x WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
     CROSS JOIN LATERAL unnest(p_hashes[u.last - u.n + 1 : u.last]) WITH ORDINALITY h(hash, i)
     WHERE u.s >= p_first AND u.id = ANY (p_locked) AND q.wide AND h.hash <> c_nil;
    IF NOT p_wait THEN
        PERFORM set_config('lock_timeout', '50ms', true);
    END IF;
    BEGIN
        -- Most calls have only new ids, and a plain insert searches the index once for each.
        INSERT INTO dedup_index (queue_id, hash, partition_id, record_offset, stored_at)
        SELECT * FROM unnest(v_queue, v_hash, v_partition, v_offset, v_stored) ORDER BY 1, 2;
    EXCEPTION WHEN unique_violation THEN
        IF cardinality(v_hash) >= c_many THEN
            -- An id that has an original is not stored, so a large resend need not lock it. Only the others go on.
            WITH found AS MATERIALIZED (SELECT * FROM dedup_lookup(v_queue, v_hash, p_now))
            SELECT (SELECT array_agg(ROW(v_segment[f.i], v_position[f.i], f.partition_id, f.record_offset, f.id_hi, f.id_lo, f.holder)::dedup_original) FROM found f),
                   array_agg(v_segment[n.i]), array_agg(v_position[n.i]), array_agg(v_queue[n.i]), array_agg(v_hash[n.i]),
                   array_agg(v_partition[n.i]), array_agg(v_offset[n.i]), array_agg(v_stored[n.i])
              INTO originals, v_segment, v_position, v_queue, v_hash, v_partition, v_offset, v_stored
              FROM (SELECT generate_subscripts(v_hash, 1) EXCEPT SELECT f.i FROM found f) n(i);
        END IF;
        INSERT INTO dedup_index AS x (queue_id, hash, partition_id, record_offset, stored_at)
        SELECT DISTINCT ON (u.queue, u.hash) u.queue, u.hash, u.partition, u.off, u.stored
          FROM unnest(v_queue, v_hash, v_partition, v_offset, v_stored, v_segment) u(queue, hash, partition, off, stored, segment)
         ORDER BY u.queue, u.hash, u.segment, u.off
            ON CONFLICT (queue_id, hash) DO UPDATE SET stored_at = x.stored_at WHERE false;  -- only lock it
        WITH found AS MATERIALIZED (
            SELECT * FROM dedup_lookup(v_queue, v_hash, p_now)
        ), new AS MATERIALIZED (
            SELECT n.i, first_value(n.i) OVER (PARTITION BY v_queue[n.i], v_hash[n.i] ORDER BY v_segment[n.i], v_position[n.i]) AS first
              FROM (SELECT generate_subscripts(v_hash, 1) EXCEPT SELECT f.i FROM found f) n(i)
        ), moved AS (
            UPDATE dedup_index x SET partition_id = v_partition[n.i], record_offset = v_offset[n.i], stored_at = v_stored[n.i]
              FROM new n
             CROSS JOIN LATERAL (SELECT y.ctid, y.partition_id, y.record_offset, y.stored_at FROM dedup_index y
                                  WHERE y.queue_id = v_queue[n.i] AND y.hash = v_hash[n.i] LIMIT 1) e
             WHERE n.i = n.first AND x.ctid = e.ctid
               AND (e.partition_id, e.record_offset, e.stored_at) <> (v_partition[n.i], v_offset[n.i], v_stored[n.i])
        )
        SELECT originals || (SELECT array_agg(ROW(v_segment[f.i], v_position[f.i], f.partition_id, f.record_offset, f.id_hi, f.id_lo, f.holder)::dedup_original) FROM found f),
               (SELECT array_agg(DISTINCT v_segment[n.i]) FROM new n WHERE v_segment[n.i] <> v_segment[n.first])
          INTO originals, busy;
    END;
    IF NOT p_wait THEN
        PERFORM set_config('lock_timeout', v_timeout, true);
    END IF;
EXCEPTION WHEN lock_not_available THEN
    IF p_wait THEN
        RAISE;
    END IF;
    busy := v_segment;
END
$$;
