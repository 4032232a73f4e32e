-- misordered_groups counts the groups that must be converted before a queue can be given an order. These are the HTTP groups and share groups
-- that have another order, except those of keeps_own_order. A share group cannot keep a partition's order, so it then needs none.
-- A group that no pop has used yet does not count, because its first pop converts it.
--
-- If the queue has that order already, only the groups that break the order by key count.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION misordered_groups(p_queue bigint, p_unordered boolean, p_key_order boolean) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_rank    CONSTANT integer := order_rank(p_unordered, p_key_order);
    v_changes CONSTANT boolean := (SELECT order_rank(q.unordered, q.key_order) <> v_rank FROM queues q WHERE q.id = p_queue);
BEGIN
    RETURN (SELECT count(*) FROM subscriptions b
             WHERE b.queue_id = p_queue AND b.protocol = 'http'
               AND CASE WHEN NOT v_changes THEN p_key_order AND b.kind <> 'ordered' AND NOT b.key_order
                        WHEN b.kind = 'share' THEN b.key_order <> p_key_order
                        ELSE order_rank(b.kind <> 'ordered', b.key_order) <> v_rank END
               AND NOT keeps_own_order(b, v_rank));
END
$$;
