-- cursor_return is a step of ack_apply, for acks that leave a message unfinished. It returns the cursor with its retry delay and new
-- delivery counts. p_verdicts is the result of cursor_verdicts, and p_open has the offsets of the batch that awaited an ack.
--
-- Locks: none.
CREATE FUNCTION cursor_return(c cursors, p_ack record, p_verdicts record, p_open bigint[], p_ends_lease boolean, p_late boolean) RETURNS cursors
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_change  CONSTANT integer := CASE WHEN p_late THEN 1 ELSE -1 END;
    v_others  bigint[];  -- the batch's messages without an ack
    v_offsets bigint[];  -- whose counts change
BEGIN
    c.not_before := GREATEST(c.not_before, clock_timestamp() + p_verdicts.wait_ms * interval '1 millisecond');
    -- A worker postpones unstarted jobs without a delay. Any other return shows that the jobs no longer kill their workers.
    IF p_ack.outcomes && '{failed, retry}' OR p_verdicts.wait_ms IS NOT NULL THEN
        c.expired_to := '{}';
    END IF;
    -- A delivery does not count if it is postponed, or if another message's return ends its lease. Otherwise the failures of a
    -- batch's first messages would use up the deliveries of the rest. A late ack that is no postponement makes it count again.
    IF p_ends_lease THEN
        v_others := ARRAY(SELECT unnest(p_open) EXCEPT SELECT unnest(p_ack.offsets) ORDER BY 1);
    END IF;
    IF p_late THEN
        v_offsets := ARRAY(SELECT unnest(p_open) INTERSECT SELECT unnest(p_ack.offsets) EXCEPT SELECT unnest(p_verdicts.postponed));
    ELSE
        v_offsets := v_others || ARRAY(SELECT unnest(p_open) INTERSECT SELECT unnest(p_verdicts.postponed));
    END IF;
    -- A count changes at its offset, and changes back for the offsets below it.
    IF v_offsets <> '{}' THEN
        SELECT COALESCE(array_agg(g.upto ORDER BY g.upto), '{}'), COALESCE(array_agg(g.times ORDER BY g.upto), '{}')
          INTO c.delivered_to, c.delivered_times
          FROM (SELECT d.upto, sum(d.times)::integer AS times
                  FROM (SELECT x.upto, x.times, true AS lease_ended FROM unnest(c.delivered_to, c.delivered_times) x(upto, times)
                        UNION ALL SELECT o, c_change, false FROM unnest(v_offsets) o
                        UNION ALL SELECT o - 1, -c_change, false FROM unnest(v_offsets) o) d
                 WHERE d.upto >= c.next_offset GROUP BY d.upto HAVING bool_or(d.lease_ended) OR sum(d.times) <> 0) g;
        IF NOT p_late AND c.isolated_offset = ANY (v_offsets) THEN
            c.isolated_offset := NULL;
        END IF;
    END IF;
    IF p_ends_lease THEN
        IF v_others <> '{}' THEN
            c.late_lease := c.lease_id;
            c.late_offsets := v_others;
        END IF;
        c.lease_id := NULL;
    END IF;
    RETURN c;
END
$$;
