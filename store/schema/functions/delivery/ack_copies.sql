-- ack_copies assigns acks to messages when an id occurs more than once in a batch.
--
-- p_copies is an array that holds the ascending offsets of each such id. p_offsets
-- names an id by its first offset. In the result, the n-th ack of an id has the n-th
-- of its offsets that is in p_open. A surplus ack keeps its offset.
--
-- Locks: none.
CREATE FUNCTION ack_copies(p_offsets bigint[], p_copies jsonb, p_open bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    -- A full join is never a nested loop, which would be quadratic in the batch size.
    RETURN (
        WITH copies AS (
            SELECT (g.list -> 0)::bigint AS head, e.o::bigint AS o
              FROM jsonb_array_elements(p_copies) g(list), jsonb_array_elements(g.list) e(o)
        ), unacked AS (
            SELECT c.head, u.o, row_number() OVER (PARTITION BY c.head ORDER BY u.o) AS n
              FROM copies c FULL JOIN unnest(p_open) u(o) ON u.o = c.o
        ), acks AS (
            SELECT u.head, u.i, row_number() OVER (PARTITION BY u.head ORDER BY u.i) AS n
              FROM unnest(p_offsets) WITH ORDINALITY u(head, i)
        )
        SELECT array_agg(COALESCE(c.o, a.head) ORDER BY a.i) FILTER (WHERE a.i IS NOT NULL)
          FROM acks a FULL JOIN unacked c ON c.head = a.head AND c.n = a.n);
END
$$;
