-- cursor_lease leases the offsets from p_next to p_last of a cursor that has no live lease. p_cursor is its row,
-- after delivery_reset where that applies. Without p_counts, the delivery counts only after lease_confirm.
--
-- Locks: the caller holds the cursor's. Index: cursors_pkey.
CREATE FUNCTION cursor_lease(
    p_cursor cursors, p_next bigint, p_last bigint, p_lease uuid, p_until timestamptz, p_isolated boolean, p_counts boolean
) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_expiries_max CONSTANT integer := 100;
BEGIN
    UPDATE cursors c
       SET next_offset = p_next, committed = NULL, kafka = false,
           acked = ARRAY(SELECT a FROM unnest(p_cursor.acked) a WHERE a >= p_next ORDER BY a),
           lease_id = p_lease, lease_end = p_last, lease_until = p_until,
           not_before = CASE WHEN p_next <= ANY (c.delivered_to) THEN c.not_before END,  -- for the count of lag
           (delivered_to, delivered_times) = (
               SELECT array_agg(g.upto ORDER BY g.upto), array_agg(g.times ORDER BY g.upto)
                 FROM (SELECT d.upto, LEAST(sum(d.times), 2147483647)::integer AS times
                         FROM unnest(p_cursor.delivered_to || p_last, p_cursor.delivered_times || p_counts::integer) d(upto, times)
                        WHERE d.upto >= p_next GROUP BY d.upto) g),
           isolated_offset = CASE WHEN p_isolated AND p_counts THEN p_next END,
           late_offsets = ARRAY(SELECT o FROM unnest(p_cursor.late_offsets) o WHERE o > p_last ORDER BY o),
           expired_to = ARRAY(SELECT o FROM unnest(p_cursor.expired_to || p_cursor.lease_end) o WHERE o >= p_next
                               ORDER BY o DESC LIMIT c_expiries_max),
           delivery_as_of = c.committed_at
     WHERE c.partition_id = p_cursor.partition_id AND c.group_name = p_cursor.group_name;
END
$$;
