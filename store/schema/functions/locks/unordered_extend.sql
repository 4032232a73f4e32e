-- unordered_extend renews the live record locks of an unordered group's lease for p_ms, or for the original duration if that is
-- null. It never shortens a lock. It returns the number of partitions with such locks, and the time at which the last lock ends.
--
-- Locks: those of share_lock by ascending partition, then the lease's row. Indexes: the primary keys.
CREATE FUNCTION unordered_extend(p_lease uuid, p_ms bigint, OUT renewed integer, OUT until timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_lease leases;
    v_part  bigint;
    v_now   timestamptz;
    v_until timestamptz;
    s       share_progress;
BEGIN
    renewed := 0;
    SELECT l.* INTO v_lease FROM leases l WHERE l.id = p_lease;
    FOREACH v_part IN ARRAY COALESCE(v_lease.partitions, '{}') LOOP
        s := share_lock(v_part, v_lease.group_name);
        v_now := clock_timestamp();
        WITH extended AS (
            UPDATE share_ranges r SET due_at = GREATEST(r.due_at, v_now + COALESCE(p_ms, v_lease.lease_ms) * interval '1 millisecond')
             WHERE r.partition_id = v_part AND r.group_name = s.group_name AND r.last_offset >= s.start_offset
               AND r.state = 'acquired' AND r.member = p_lease::text AND r.due_at > v_now
            RETURNING r.due_at
        )
        SELECT max(due_at) INTO v_until FROM extended;
        IF v_until IS NOT NULL THEN
            PERFORM share_progress_write(s);
            renewed := renewed + 1;
            until := GREATEST(until, v_until);
        END IF;
    END LOOP;
    IF renewed > 0 THEN
        UPDATE leases l SET until = unordered_extend.until WHERE l.id = p_lease;
    END IF;
END
$$;
