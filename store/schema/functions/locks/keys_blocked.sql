-- keys_blocked returns, in ascending order, the new offsets among p_offsets whose key has an earlier unfinished record.
-- That record may be in p_offsets too, because share_grant grants in offset order. p_keys has each key's hash, or 0 for none.
--
-- Locks: the caller holds that of share_lock. Indexes: share_ranges_pkey, share_retries_key.
CREATE FUNCTION keys_blocked(s share_progress, p_offsets bigint[], p_keys bigint[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_sort = off
AS $$
DECLARE
    v_canceled CONSTANT bigint[] := CASE WHEN s.skipped_for = s.reset_id THEN s.skipped END;
BEGIN
    RETURN ARRAY(
        SELECT n.o FROM (SELECT u.o, u.key, row_number() OVER (PARTITION BY u.key ORDER BY u.o) AS place
                           FROM (SELECT unnest(p_offsets) AS o, unnest(p_keys) AS key) u
                          WHERE u.o >= s.next_offset AND u.key <> 0 AND v_canceled[width_bucket(u.o, v_canceled)] IS DISTINCT FROM u.o) n
         WHERE n.place > 1
            OR n.key IN (SELECT unnest(range_keys(r)) FROM share_ranges r
                          WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset)
            OR (SELECT true FROM key_first(s, n.key))
         ORDER BY n.o);
END
$$;
