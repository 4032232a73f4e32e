-- share_save stores and returns a group's progress after a change that may have removed records from share_ranges. For each key
-- in s.awaited_keys that has left that table, it first wakes the key's lowest record with keys_wake.
-- So no caller needs to know which records it has finished.
--
-- Every call reads all ranges and awaited keys. So woken records get ranges only while fewer than c_enough ranges are available.
--
-- Locks: the caller holds that of share_lock. Indexes: share_retries_key and the primary keys.
CREATE FUNCTION share_save(s share_progress) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_enough    CONSTANT integer := 128;
    c_woken_max CONSTANT integer := 512;  -- the ranges that one call adds
    v_free      bigint[];
    v_available bigint;
BEGIN
    IF s.awaited_keys IS NOT NULL THEN
        v_free := ARRAY(SELECT unnest(s.awaited_keys)
                        EXCEPT SELECT unnest(range_keys(r)) FROM share_ranges r
                                WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset);
        s.awaited_keys := NULLIF(ARRAY(SELECT unnest(s.awaited_keys) EXCEPT SELECT unnest(v_free)), '{}');
        IF v_free <> '{}' THEN
            SELECT count(*) INTO v_available FROM share_ranges r
             WHERE s.due_at = '-infinity' AND s.unfinished >= c_enough
               AND r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset AND r.state = 'available';
            s := keys_wake(s, v_free, p_available => CASE WHEN v_available < c_enough THEN c_woken_max ELSE 0 END);
        END IF;
        UPDATE share_progress x SET awaited_keys = s.awaited_keys
         WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.version = s.version AND x.awaited_keys IS DISTINCT FROM s.awaited_keys;
    END IF;
    RETURN share_progress_write(s);
END
$$;
