-- share_acked saves an unordered group's progress after acks. It returns false if the acks may have made messages available:
-- a record has stopped waiting for its key, or the group was at its limit of p_locks_max unfinished records.
--
-- Locks: the caller holds that of share_lock. Indexes: those of share_save.
CREATE FUNCTION share_acked(s share_progress, p_locks_max integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_saved share_progress;
BEGIN
    s.acked_at := clock_timestamp();
    v_saved := share_save(s);
    RETURN s.unfinished < p_locks_max AND v_saved.retries = s.retries;
END
$$;
