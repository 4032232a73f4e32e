-- leases_left returns how many more messages a group may lease in a queue whose limit is p_limit. Until
-- its commit, the caller may lease that many from p_partitions, and no other call leases any.
--
-- It counts the leases themselves, so no counter needs an update when a lease ends. An expired lease
-- counts while its extension may be about to commit.
--
-- Locks: that of limits_lock, which guards leased_partitions; then those of leases_changing. The caller may hold
-- that of share_lock, but no cursor and no other row of lease_limits.
-- Indexes: the primary keys, and in a group's first call those of started_partitions.
CREATE FUNCTION leases_left(p_queue bigint, p_group text, p_limit integer, p_partitions bigint[]) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_known  bigint[];
    v_stored leased_partitions;
    v_busy   bigint[];
    v_unsure bigint[];  -- the partitions whose expired leases count
    v_leased bigint;
    v_now    timestamptz;
BEGIN
    PERFORM limits_lock(p_queue, p_group, true);
    SELECT l.partitions INTO v_known FROM lease_limits l WHERE l.queue_id = p_queue AND l.group_name = p_group;
    v_now := clock_timestamp();
    IF v_known IS NOT NULL THEN  -- release 0.4.0 stored the list here
        UPDATE lease_limits l SET partitions = NULL WHERE l.queue_id = p_queue AND l.group_name = p_group;
    END IF;
    SELECT l.* INTO v_stored FROM leased_partitions l WHERE l.queue_id = p_queue AND l.group_name = p_group ORDER BY l.version DESC LIMIT 1;
    v_known := COALESCE(v_known, v_stored.partitions, ARRAY(SELECT started_partitions(p_queue, p_group, 0)));
    v_unsure := ARRAY(
        SELECT u.id FROM unnest(v_known) u(id)
         WHERE COALESCE((SELECT c.lease_until <= v_now FROM cursors c WHERE c.partition_id = u.id AND c.group_name = p_group),
                        (SELECT true FROM acquired_ranges(u.id, p_group) r WHERE r.due_at <= v_now LIMIT 1)));
    IF v_unsure <> '{}' THEN
        v_unsure := leases_changing(p_group, v_unsure);
    END IF;
    SELECT h.leased, h.partitions INTO v_leased, v_busy FROM leases_held(p_group, v_known, v_unsure, v_now) h;
    v_busy := ARRAY(SELECT unnest(v_busy)
                     UNION
                    SELECT u.id FROM unnest(p_partitions) u(id)
                     WHERE v_leased < p_limit AND (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) = p_queue
                     ORDER BY 1);
    IF v_stored.version IS NULL THEN
        INSERT INTO leased_partitions (queue_id, group_name, version, partitions) VALUES (p_queue, p_group, 1, v_busy);
    ELSIF v_stored.partitions <> v_busy THEN
        UPDATE leased_partitions l SET version = l.version + 1, partitions = v_busy
         WHERE l.queue_id = p_queue AND l.group_name = p_group AND l.version = v_stored.version;
    END IF;
    RETURN GREATEST(p_limit - v_leased, 0);
END
$$;
