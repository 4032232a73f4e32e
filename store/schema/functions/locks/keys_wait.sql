-- keys_wait stores blocked records in share_retries, where they wait for their keys, and returns the new progress.
-- p_blocked is the result of keys_blocked. Only its offsets below s.next_offset are stored.
--
-- Locks: the caller holds that of share_lock, and ends with share_save. Indexes: those of share_retries_save.
CREATE FUNCTION keys_wait(s share_progress, p_kind text, p_blocked bigint[], p_offsets bigint[], p_keys bigint[]) RETURNS share_progress
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    WITH added AS (
        INSERT INTO share_retries AS r (partition_id, group_name, record_offset, deliveries, failures, key, started)
        SELECT s.partition_id, s.group_name, o, 0, CASE WHEN p_kind = 'unordered' THEN 0 END, p_keys[width_bucket(o, p_offsets)], false
          FROM unnest(p_blocked) o WHERE o < s.next_offset
        RETURNING r.key
    )
    SELECT s.retries + count(*), s.awaited_keys || array_agg(a.key) INTO s.retries, s.awaited_keys FROM added a;
    s.retry_from := LEAST(s.retry_from, p_blocked[1]);
    RETURN share_retries_save(s);
END
$$;
