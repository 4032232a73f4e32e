-- cursors_delete is one step of deleting a group's cursors: up to p_rows, in ascending partition above p_after. The scope is
-- the partitions p_partition; if that is null, the queue p_queue; if both are null, all queues. Without p_partition, the last
-- step also deletes the subscriptions in scope if p_subscriptions is set, and for all queues the row of group_activity.
--
-- It returns {"deleted": cursors and subscriptions, "after": the next p_after, or null after the last step}.
-- Or it deletes nothing and returns {"refused": reason}:
--   leased  a cursor of this step has a live lease. Without p_partition, the first step (p_after 0) checks the whole scope
--   fenced  the epoch of the coordinator slot p_slot is not p_slot_epoch; 0 skips this check
-- With a slot epoch, a cursor stays if the slot's owner began its commit after this deletion, as p_slot_serial shows.
-- A retry with the same p_call returns the result of the first attempt.
--
-- Locks: the call's advisory lock; the slot (shared); the group's subscriptions in ascending queue; its cursors in
-- ascending partition and their rows of retries; then its row of group_activity.
-- Indexes: group_slots_pkey, group_activity_pkey, cursors_group, cursors_pkey, subscriptions_group, log_partitions_pkey.
CREATE FUNCTION cursors_delete(
    p_call          uuid,
    p_group         text,
    p_slot          integer,
    p_slot_epoch    bigint,
    p_slot_serial   bigint,
    p_queue         bigint,
    p_partition     bigint[],
    p_subscriptions boolean,
    p_after         bigint,
    p_rows          integer
) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer jsonb := call_begin(p_call);
    v_queues bigint[] := '{}';
    v_parts  bigint[];
    v_n      integer;
    v_subs   integer := 0;
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    <<step>>
    BEGIN
        IF p_slot_epoch <> 0 THEN
            PERFORM 1 FROM group_slots s WHERE s.slot = p_slot AND s.epoch = p_slot_epoch FOR SHARE;
            IF NOT FOUND THEN
                v_answer := '{"refused": "fenced"}';
                EXIT step;
            END IF;
        END IF;
        IF p_partition IS NULL AND p_after = 0 AND EXISTS (
            SELECT FROM cursors c
             WHERE c.group_name = p_group AND c.lease_until > clock_timestamp()
               AND (p_queue IS NULL OR EXISTS (SELECT FROM log_partitions p WHERE p.id = c.partition_id AND p.queue_id = p_queue)))
        THEN
            v_answer := '{"refused": "leased"}';
            EXIT step;
        END IF;
        IF p_partition IS NULL AND p_subscriptions THEN
            v_queues := ARRAY(SELECT s.queue_id FROM subscriptions s
                               WHERE s.group_name = p_group AND (p_queue IS NULL OR s.queue_id = p_queue)
                               ORDER BY s.queue_id FOR UPDATE);
        END IF;
        v_parts := ARRAY(SELECT c.partition_id FROM cursors c
                          WHERE c.group_name = p_group AND c.partition_id > p_after
                            AND (p_slot_epoch = 0 OR ((c.slot_epoch, c.slot_serial) > (p_slot_epoch, p_slot_serial)) IS NOT TRUE)
                            AND CASE WHEN p_partition IS NOT NULL THEN c.partition_id = ANY (p_partition)
                                     ELSE p_queue IS NULL
                                       OR EXISTS (SELECT FROM log_partitions p WHERE p.id = c.partition_id AND p.queue_id = p_queue) END
                          ORDER BY c.partition_id LIMIT p_rows FOR UPDATE);
        IF EXISTS (SELECT FROM cursors c WHERE c.group_name = p_group AND c.partition_id = ANY (v_parts)
                      AND c.lease_until > clock_timestamp()) THEN
            v_answer := '{"refused": "leased"}';
            EXIT step;
        END IF;
        DELETE FROM retries r WHERE r.group_name = p_group AND r.partition_id = ANY (v_parts);
        DELETE FROM cursors c WHERE c.group_name = p_group AND c.partition_id = ANY (v_parts);
        GET DIAGNOSTICS v_n = ROW_COUNT;
        IF cardinality(v_parts) < p_rows AND p_partition IS NULL THEN
            DELETE FROM subscriptions s WHERE s.group_name = p_group AND s.queue_id = ANY (v_queues);
            GET DIAGNOSTICS v_subs = ROW_COUNT;
            IF p_queue IS NULL THEN
                DELETE FROM group_activity a WHERE a.group_name = p_group;
            END IF;
        END IF;
        v_answer := jsonb_build_object('deleted', v_n + v_subs,
            'after', CASE WHEN cardinality(v_parts) = p_rows THEN v_parts[p_rows] END);
    END;
    PERFORM call_end(p_call, v_answer);
    RETURN v_answer;
END
$$;
