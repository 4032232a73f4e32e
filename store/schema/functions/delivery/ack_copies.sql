-- ack_copies assigns acks to messages when an id occurs more than once in a batch.
--
-- p_copies is an array that holds the ascending offsets of each such id. p_offsets
-- names an id by its first offset. In the result, the n-th ack of an id has the n-th
-- of its offsets that is in p_open. A surplus ack keeps its offset.
--
-- A receipt names its copy exactly. So the completed acks first take the copies with a receipt, and the remaining acks
-- take those last. Otherwise the ack of a job that has committed could finish one that has not.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION ack_copies(p_partition bigint, p_group text, p_offsets bigint[], p_outcomes text[], p_copies jsonb, p_open bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    -- A full join is never a nested loop, which would be quadratic in the batch size. So would null keys on both of its sides.
    RETURN (
        WITH copies AS (
            SELECT (g.list -> 0)::bigint AS head, e.o::bigint AS o
              FROM jsonb_array_elements(p_copies) g(list), jsonb_array_elements(g.list) e(o)
        ), unacked AS MATERIALIZED (
            SELECT c.head, u.o, c.o IS NOT NULL AND u.o IS NOT NULL AND (SELECT true FROM job_receipt(p_partition, p_group, u.o)) IS NOT NULL AS done
              FROM copies c FULL JOIN unnest(p_open) u(o) ON u.o = c.o
        ), by_receipt AS MATERIALIZED (
            SELECT COALESCE(a.head, c.head) AS head, a.i, c.o, c.done
              FROM (SELECT u.head, u.i, CASE WHEN u.outcome = 'completed' THEN row_number() OVER (PARTITION BY u.head, u.outcome ORDER BY u.i) ELSE -u.i END AS n
                      FROM unnest(p_offsets, p_outcomes) WITH ORDINALITY u(head, outcome, i)) a
              FULL JOIN (SELECT x.*, CASE WHEN x.done THEN row_number() OVER (PARTITION BY x.head, x.done ORDER BY x.o) END AS n FROM unacked x) c
                ON c.head = a.head AND c.n = a.n
        ), assigned AS (
            SELECT r.i, r.o FROM by_receipt r WHERE r.o IS NOT NULL
             UNION ALL
            SELECT a.i, COALESCE(c.o, a.head)
              FROM (SELECT r.head, r.i, row_number() OVER (PARTITION BY r.head ORDER BY r.i) AS n FROM by_receipt r WHERE r.o IS NULL AND r.i IS NOT NULL) a
              FULL JOIN (SELECT r.head, r.o, row_number() OVER (PARTITION BY r.head ORDER BY r.done, r.o) AS n FROM by_receipt r WHERE r.i IS NULL AND r.o IS NOT NULL) c
                ON c.head = a.head AND c.n = a.n
        )
        SELECT array_agg(x.o ORDER BY x.i) FILTER (WHERE x.i IS NOT NULL) FROM assigned x);
END
$$;
