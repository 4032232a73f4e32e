-- keeps_own_order reports whether a group keeps its order in a queue whose order has the order_rank p_rank. An HTTP group does if
-- a pop has asked for a stricter order. A share group does if it has the config queen.order.
--
-- Locks: none. Index: group_configs_pkey.
CREATE FUNCTION keeps_own_order(b subscriptions, p_rank integer) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF b.kind = 'share' THEN
        RETURN EXISTS (SELECT FROM group_configs c WHERE c.group_name = b.group_name AND c.configs ? 'queen.order');
    END IF;
    RETURN b.own_order AND order_rank(b.kind <> 'ordered', b.key_order) > p_rank;
END
$$;
