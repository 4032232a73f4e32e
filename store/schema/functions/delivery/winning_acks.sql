-- winning_acks returns the one ack that counts for each offset of a request. Among equal outcomes, it prefers the longest
-- requested delay, and then the first ack with a reason. The acks of p_canceled do not count.
-- The offsets after the last outcome come from implied_acks, and are completed.
--
-- Locks: none.
CREATE FUNCTION winning_acks(p_offsets bigint[], p_outcomes text[], p_reasons text[], p_delays bigint[], p_canceled bigint[])
RETURNS TABLE (record_offset bigint, outcome text, reason text, delay_ms bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT DISTINCT ON (u.o) u.o, COALESCE(u.outcome, 'completed'), COALESCE(u.reason, ''), u.delay
      FROM unnest(p_offsets, p_outcomes, p_reasons, p_delays) WITH ORDINALITY u(o, outcome, reason, delay, i)
     WHERE (u.o = ANY (p_canceled)) IS NOT TRUE
     ORDER BY u.o, array_position('{dlq, completed, failed, retry, postpone}', u.outcome), u.delay DESC NULLS LAST, u.reason = '', u.i
$$;
