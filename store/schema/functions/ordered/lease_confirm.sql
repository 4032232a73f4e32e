-- lease_confirm runs before the broker sends the messages of an ordered lease. It restarts the lease's timeout, and counts a last
-- permitted delivery. It returns the partitions that no other lease has claimed since, with their current delivery counts.
-- It is idempotent. p_last marks a last delivery: once that is counted, its partition is returned even if the lease is lost,
-- because the message will not be delivered again. Its counts are then null, as they are for replays.
--
-- Locks: the lease's advisory lock, cursors in ascending partition, then the lease's row.
-- Indexes: leases_pkey, cursors_pkey, cursor_replays_leased.
CREATE FUNCTION lease_confirm(p_lease uuid, p_last boolean)
RETURNS TABLE (partition_id bigint, delivered_to bigint[], delivered_times integer[])
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_lease     leases;
    v_uncounted boolean;
    v_end       bigint;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended(p_lease::text, 0));
    SELECT l.* INTO v_lease FROM leases l WHERE l.id = p_lease;
    FOR i IN 1 .. COALESCE(cardinality(v_lease.partitions), 0) LOOP
        PERFORM FROM cursors c WHERE c.partition_id = v_lease.partitions[i] AND c.group_name = v_lease.group_name FOR NO KEY UPDATE;
        v_uncounted := v_lease.counted_to[i] IS NULL;
        v_lease.until := clock_timestamp() + v_lease.lease_ms * interval '1 millisecond';
        UPDATE cursors c
           SET lease_until = GREATEST(c.lease_until, v_lease.until),
               isolated_offset = CASE WHEN v_uncounted AND c.lease_end >= 0 THEN c.lease_end ELSE c.isolated_offset END,
               delivered_times = ARRAY(SELECT d.times + (v_uncounted AND d.upto = c.lease_end)::integer
                                         FROM unnest(c.delivered_to, c.delivered_times) d(upto, times) ORDER BY d.upto)
         WHERE c.partition_id = v_lease.partitions[i] AND c.group_name = v_lease.group_name AND c.lease_id = p_lease
        RETURNING c.lease_end, CASE WHEN c.lease_end >= 0 THEN c.delivered_to END, CASE WHEN c.lease_end >= 0 THEN c.delivered_times END
             INTO v_end, delivered_to, delivered_times;
        IF FOUND THEN
            v_lease.counted_to[i] := v_end;
        END IF;
        IF FOUND OR p_last AND NOT v_uncounted THEN
            partition_id := v_lease.partitions[i];
            RETURN NEXT;
        END IF;
        IF v_end < 0 AND v_uncounted THEN  -- a last delivery is alone in its lease
            UPDATE cursor_replays r SET deliveries = r.deliveries + 1, last_delivery = true WHERE r.lease_id = p_lease;
        END IF;
    END LOOP;
    UPDATE leases l SET counted_to = v_lease.counted_to, until = GREATEST(l.until, v_lease.until) WHERE l.id = p_lease;
END
$$;
