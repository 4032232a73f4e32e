-- slots_assign assigns the coordinator slot p_slot[i] to the broker instance p_owner[i], or to no owner if that is null.
-- It returns the number of slots that changed their owner.
--
-- A slot changes only if it has no owner, belongs to p_instance, or belongs to an instance without a heartbeat for p_dead_ms.
-- Its epoch then rises. An offset commit under the old epoch is either stored before this function returns, or refused.
--
-- Locks: the slots in ascending order, then their owners' rows of brokers (shared), so that a heartbeat in flight commits
-- either before the check or after the assignment.
-- Index: group_slots_pkey.
CREATE FUNCTION slots_assign(
    p_instance uuid,
    p_slot     integer[],
    p_owner    uuid[],
    p_dead_ms  bigint
) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_owners uuid[];
    v_live   uuid[];
    v_now    timestamptz;
    v_n      integer;
BEGIN
    PERFORM 1 FROM group_slots s WHERE s.slot = ANY (p_slot) ORDER BY s.slot FOR NO KEY UPDATE;
    v_owners := ARRAY(SELECT s.owner FROM group_slots s WHERE s.slot = ANY (p_slot));
    PERFORM 1 FROM brokers b WHERE b.instance = ANY (v_owners) ORDER BY b.id FOR SHARE;
    v_now := clock_timestamp();
    v_live := ARRAY(SELECT b.instance FROM current_brokers b
                     WHERE b.instance = ANY (v_owners)
                       AND abs(extract(epoch FROM v_now - b.heartbeat_at)) * 1000 < p_dead_ms);
    UPDATE group_slots s SET owner = u.owner, epoch = s.epoch + 1
      FROM unnest(p_slot, p_owner) u(slot, owner)
     WHERE s.slot = u.slot AND s.owner IS DISTINCT FROM u.owner
       AND (s.owner IS NULL OR s.owner = p_instance OR s.owner <> ALL (v_live));
    GET DIAGNOSTICS v_n = ROW_COUNT;
    RETURN v_n;
END
$$;
