-- share_cancel cancels one record of a share group or an unordered group. was is the record's earlier state or 'full', as
-- job_cancel returns it. holder is the member or lease that has the record's lock.
--
-- Locks: those of share_cancel_many. The caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_cancel(s share_progress, p_offset bigint, p_acked_max integer, OUT was text, OUT holder text)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    r record;
BEGIN
    was := (job_state(s.partition_id, s.group_name, p_offset)).state;
    IF was IN ('finished', 'dead') THEN
        RETURN;
    END IF;
    r := share_cancel_many(s, ARRAY[p_offset], was, p_acked_max);
    was := CASE WHEN r.offsets = '{}' THEN 'full' ELSE was END;
    holder := r.holders[1];
END
$$;
