-- share_lease_many leases all new messages of many small partitions to an unordered group, with share_apply_fast. It serves the leading
-- candidates that have nothing available, or only new messages that all fit what is left of p_batch and p_bytes. Those
-- must be in PostgreSQL, without gaps or transactions. The group must not be paused, and must have none of them canceled.
-- It may create the group's state in every candidate.
--
-- For each candidate served, it returns a row without a segment, and then its segments. first_offset is
-- null if nothing was leased. lost means that another call holds or has changed the state. due_ms is the
-- time until a lock or delay ends, or null. A call that share_undo has preceded does nothing. It is
-- not retried: after a lost response, the broker undoes it.
--
-- Locks: the call's advisory lock; those of share_start by ascending queue; then those of share_apply_fast. Indexes: the primary keys.
CREATE FUNCTION share_lease_many(
    p_call uuid, p_group text, p_lease uuid,
    p_partitions bigint[],  -- distinct
    p_batch integer, p_bytes bigint, p_locks_max integer,
    p_lease_ms bigint       -- 0: each queue's lease_seconds
) RETURNS TABLE (
    candidate integer,  -- from 1
    first_offset bigint, last_offset bigint, lost boolean, due_ms bigint,
    end_offset bigint, base_offset bigint, created_at timestamptz, max_timestamp bigint, leader_epoch integer, records integer, size integer,
    header bytea, data bytea
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_no_session CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    v_now        CONSTANT timestamptz := clock_timestamp();
    k            record;
BEGIN
    IF call_begin(p_call) IS NOT NULL THEN
        RETURN;
    END IF;
    PERFORM share_start(p.queue_id, p_group, 'unordered', array_agg(u.id))
       FROM unnest(p_partitions) u(id) CROSS JOIN LATERAL (SELECT x.queue_id FROM log_partitions x WHERE x.id = u.id LIMIT 1) p
      GROUP BY p.queue_id ORDER BY p.queue_id;
    FOR i IN 1 .. COALESCE(cardinality(p_partitions), 0) LOOP
        SELECT p.id, p.queue_id, s.reset_id, s.next_offset AS first, t.end_offset AS last, n.due, COALESCE(g.size, 0) AS bytes, LEAST(s.due_at, s.retry_at) AS next_at,
               COALESCE(NULLIF(p_lease_ms, 0), q.lease_seconds * 1000::bigint) AS ms, (SELECT c.epoch FROM cluster c)
          INTO k FROM log_partitions p
         CROSS JOIN LATERAL (SELECT x.lease_seconds, allows_fast_claims(x) AND NOT x.cumulative_ack AS plain FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
         CROSS JOIN LATERAL (SELECT FROM subscriptions x WHERE x.queue_id = p.queue_id AND x.group_name = p_group
                                AND x.kind = 'unordered' AND NOT x.key_order AND x.paused_at IS NULL LIMIT 1) b
         CROSS JOIN LATERAL (SELECT x.* FROM share_progress x WHERE x.partition_id = p.id AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1) s
          LEFT JOIN LATERAL (SELECT x.end_offset, x.open_from FROM log_txns x WHERE x.partition_id = p.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
         CROSS JOIN LATERAL (SELECT GREATEST(t.end_offset + 1 - s.next_offset, 0) AS due) n
         CROSS JOIN LATERAL (
               SELECT sum(x.size) AS size,
                      min(x.base_offset) <= s.next_offset AND sum(x.records) = t.end_offset + 1 - min(x.base_offset)
                      AND bool_and(CASE get_byte(x.header, 0) WHEN 1 THEN true WHEN 3 THEN get_byte(x.header, 1) = 0 AND get_byte(x.header, 6) & 1 = 0 ELSE false END) AS plain
                 FROM log_segments x WHERE n.due <= p_batch AND x.partition_id = p.id AND x.end_offset >= s.next_offset) g
         WHERE p.id = p_partitions[i] AND q.plain AND t.open_from IS NULL AND s.skipped IS NULL AND s.rejected = 0 AND s.start_offset >= p.start_offset
           AND (n.due = 0 OR g.plain AND g.size <= p_bytes AND s.unfinished + n.due <= p_locks_max);
        EXIT WHEN NOT FOUND OR k.next_at <= v_now;
        p_batch := p_batch - k.due;
        p_bytes := p_bytes - k.bytes;
        -- Each partition gets a call of its own, by which share_undo finds its grant.
        SELECT f.next_before INTO first_offset FROM share_apply_fast(
            k.queue_id, p_group, 'unordered', p_wait => false, p_call => ARRAY[(left(p_call::text, 24) || right(gen_random_uuid()::text, 12))::uuid],
            p_partition => ARRAY[k.id], p_reset => ARRAY[k.reset_id], p_epoch => ARRAY[k.epoch], p_first => ARRAY[k.first], p_last => ARRAY[k.last],
            p_latest => ARRAY[k.first], p_total => ARRAY[k.due::integer], p_locks_max => ARRAY[p_locks_max],
            p_acks => '{1, 1}', p_ack_member => '{}', p_ack_first => '{}', p_ack_last => '{}',
            p_wants => '{1, 2}', p_member => ARRAY[p_lease::text], p_session => ARRAY[c_no_session], p_skip => '{0}', p_records => ARRAY[k.due::integer],
            p_lock_ms => ARRAY[k.ms], p_dead_letter => '{true}', p_keys_at => NULL, p_keys => NULL) f WHERE k.due > 0;
        candidate := i;
        last_offset := k.last;
        lost := k.due > 0 AND NOT FOUND;
        due_ms := LEAST(ceil(EXTRACT(EPOCH FROM k.next_at - v_now) * 1000), CASE WHEN FOUND THEN k.ms END);
        RETURN NEXT;
        RETURN QUERY
        SELECT i, first_offset, last_offset, lost, due_ms, x.end_offset, x.base_offset, x.created_at, x.max_timestamp, x.leader_epoch, x.records, x.size, x.header, x.data
          FROM log_segments x WHERE x.partition_id = k.id AND x.end_offset BETWEEN first_offset AND k.last ORDER BY x.end_offset;
    END LOOP;
END
$$;
