-- share_skipped_save moves s.next_offset past the canceled offsets that start there, stores those that
-- remain ahead of it, and returns s.
--
-- Locks: the caller holds that of share_lock, and ends with share_save or share_progress_write. Index: share_progress_pkey.
CREATE FUNCTION share_skipped_save(s share_progress) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_ahead CONSTANT bigint[] := ARRAY(SELECT o FROM unnest(s.skipped) o WHERE o >= s.next_offset AND s.skipped_for = s.reset_id ORDER BY o);
    v_n     CONSTANT integer := (SELECT count(*) FROM unnest(v_ahead) WITH ORDINALITY a(o, i) WHERE a.o = s.next_offset + a.i - 1);
BEGIN
    s.next_offset := s.next_offset + v_n;
    s.skipped := NULLIF(v_ahead[v_n + 1 :], '{}');
    UPDATE share_progress x SET skipped = s.skipped, skipped_for = s.skipped_for
     WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.version = s.version;
    RETURN s;
END
$$;
