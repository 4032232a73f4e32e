-- keys_contested returns the ascending offsets of the available records that must wait after all, because their key has a lower
-- unfinished record, or a locked or rejected one. Only a replay, which adds a record below others, or retries_rekey can cause that.
--
-- Locks: the caller holds that of share_lock. Indexes: share_ranges_pkey, share_retries_key.
CREATE FUNCTION keys_contested(s share_progress) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_sort = off
AS $$
BEGIN
    RETURN ARRAY(
        SELECT n.o FROM (SELECT u.*, row_number() OVER (PARTITION BY u.key ORDER BY u.available, u.o) AS place
                           FROM (SELECT generate_series(r.first_offset, r.last_offset) AS o, unnest(range_keys(r)) AS key, r.state = 'available' AS available
                                   FROM share_ranges r
                                  WHERE r.partition_id = s.partition_id AND r.group_name = s.group_name AND r.last_offset >= s.start_offset) u
                          WHERE u.key <> 0) n
         WHERE n.available AND (n.place > 1 OR (SELECT f.record_offset < n.o FROM key_first(s, n.key) f))
         ORDER BY n.o);
END
$$;
