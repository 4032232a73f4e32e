-- stored_grants gives names to the grants of one want, which calls and leases store as arrays. A grant is uncounted if it
-- is a last attempt that awaits share_confirm. counted is the delivery count that its range got.
-- expiries is the number of its locks that have expired in a row.
--
-- Locks: none.
CREATE FUNCTION stored_grants(p_grants jsonb)
RETURNS TABLE (first_offset bigint, last_offset bigint, deliveries integer, last_attempt boolean, uncounted boolean, counted integer, expiries integer)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (g -> 0)::bigint, (g -> 1)::bigint, (g -> 2)::integer, g -> 3 = '1', g -> 4 = '1', (g -> 2)::integer - (g -> 4)::integer, (g -> 5)::integer
      FROM jsonb_array_elements(p_grants) g
$$;
