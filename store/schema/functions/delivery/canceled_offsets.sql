-- canceled_offsets returns the messages that were canceled while a lease or a member held them. The holder's ack
-- of such a message has no effect, and does not fail its other acks.
--
-- Locks: none. Index: canceled_deliveries_pkey.
CREATE FUNCTION canceled_offsets(p_holder text, p_partition bigint, p_group text) RETURNS SETOF bigint
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT d.record_offset FROM canceled_deliveries d WHERE d.holder = p_holder AND d.partition_id = p_partition AND d.group_name = p_group
$$;
