-- dead_segment_trim replaces a row of dead_segments with a version that has only the offsets p_kept. It returns false and changes
-- nothing if the row is locked, no longer has the header p_was, or has a dead letter at another offset.
--
-- dead_letters_add reuses a copy for later letters of the same segment. So the caller also keeps the records that the log still has.
--
-- Locks: that row, skipped if locked; then the object, shared. Indexes: dead_segments_pkey, dead_letters_segment.
CREATE FUNCTION dead_segment_trim(
    p_partition bigint, p_key bigint, p_kept bigint[], p_was bytea, p_new_end bigint, p_records integer, p_size integer, p_header bytea, p_data bytea
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM FROM dead_segments d WHERE d.partition_id = p_partition AND d.end_offset = p_key AND d.header = p_was FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    IF EXISTS (SELECT l.record_offset FROM dead_letters l WHERE l.partition_id = p_partition AND l.segment_end = p_key EXCEPT SELECT unnest(p_kept)) THEN
        RETURN false;
    END IF;
    UPDATE dead_segments d SET last_offset = NULLIF(p_new_end, p_key), records = p_records, size = p_size, header = p_header, data = p_data
     WHERE d.partition_id = p_partition AND d.end_offset = p_key;
    RETURN true;
END
$$;
