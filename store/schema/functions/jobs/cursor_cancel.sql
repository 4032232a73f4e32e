-- cursor_cancel cancels one message of an ordered group.
-- was is the message's earlier state or 'full', as job_cancel returns it. holder is the lease that may still send an ack for it.
--
-- Locks: the cursor, then those of cursor_skip. The caller holds the subscription's. Indexes: the primary keys.
CREATE FUNCTION cursor_cancel(p_partition bigint, p_group text, p_offset bigint, p_acked_max integer, OUT was text, OUT holder text)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c cursors;
    r record;
BEGIN
    c := cursor_lock(p_partition, p_group, NULL);
    was := (job_state(p_partition, p_group, p_offset)).state;
    IF was IN ('finished', 'dead') THEN
        RETURN;
    END IF;
    r := cursor_skip(c, ARRAY[p_offset], was, p_acked_max);
    was := CASE WHEN r.offsets = '{}' THEN 'full' ELSE was END;
    holder := r.holders[1];
END
$$;
