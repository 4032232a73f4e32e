-- implied_acks returns the offsets that a cumulative ack completes without naming them: those of the batch that await
-- an ack (p_open) and lie below its highest completed message. That message may have been canceled.
--
-- Locks: none.
CREATE FUNCTION implied_acks(p_offsets bigint[], p_outcomes text[], p_open bigint[], p_canceled bigint[]) RETURNS SETOF bigint
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT o FROM unnest(p_open) o
     WHERE o < (SELECT max(c.o) FROM (SELECT u.o FROM unnest(p_offsets, p_outcomes) u(o, outcome) WHERE u.outcome = 'completed'
                                      INTERSECT SELECT unnest(p_open || p_canceled)) c)
    EXCEPT SELECT unnest(p_offsets)
$$;
