-- share_letters is share_letters_base for records that may have a last error, which it adds to their reasons.
--
-- Locks: the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_letters(s share_progress, p_ranges integer, p_records bigint) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    UPDATE share_ranges r
       SET reason = letter_reason(r.reason, r.deliveries, NULL, r.last_error), last_error = NULL
     WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset
       AND r.last_offset < s.next_offset AND r.state = 'rejected' AND r.last_error IS NOT NULL;
    RETURN share_letters_base(s, p_ranges, p_records);
END
$$;
