-- order_rank returns how strict an order is: 0 for none, 1 for key, and 2 for partition.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none.
CREATE FUNCTION order_rank(p_unordered boolean, p_key_order boolean) RETURNS integer
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_key_order THEN 1 WHEN p_unordered THEN 0 ELSE 2 END
$$;
