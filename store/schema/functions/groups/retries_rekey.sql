-- retries_rekey sets the keys of a group's rows of share_retries in the partitions p_begun, and stores their summary. The other
-- arrays give each record's key; a null p_keys removes the keys. The group must have no other unfinished records.
-- Delays and holds stay. Any other record becomes due, unless its key has a lower record.
--
-- A delay or hold behind a lower record can end before that is finished. A replay has the same effect, so the partition is
-- marked as replayed, and keys_contested checks its grants.
--
-- Locks: the caller holds those of share_partitions. Indexes: share_retries_key and the primary keys.
CREATE FUNCTION retries_rekey(p_group text, p_begun bigint[], p_partitions bigint[], p_offsets bigint[], p_keys bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now CONSTANT timestamptz := clock_timestamp();
    s     share_progress;
    k     record;
BEGIN
    FOR k IN
        SELECT u.id, array_agg(u.o ORDER BY u.o) AS offsets, array_agg(NULLIF(u.key, 0) ORDER BY u.o) AS keys
          FROM (SELECT a.* FROM unnest(p_partitions, p_offsets, p_keys) a UNION ALL SELECT unnest(p_begun), -1, NULL) u(id, o, key)
         GROUP BY u.id HAVING min(u.o) < 0 ORDER BY u.id
    LOOP
        s := share_lock(k.id, p_group);
        WITH old AS (
            DELETE FROM share_retries r WHERE r.partition_id = k.id AND r.group_name = p_group
            RETURNING r.*, k.keys[width_bucket(r.record_offset, k.offsets)] AS new_key
        ), placed AS (
            SELECT o.*, o.new_key IS NOT NULL AND row_number() OVER (PARTITION BY o.new_key ORDER BY o.record_offset) > 1 AS behind FROM old o
        ), added AS (
            INSERT INTO share_retries (partition_id, group_name, record_offset, due_at, deliveries, failures, dead_segment, last_error, failed_at, key, held, started)
            SELECT k.id, p_group, p.record_offset, CASE WHEN NOT p.held AND (p.due_at > v_now OR NOT p.behind) THEN GREATEST(p.due_at, v_now) END,
                   p.deliveries, p.failures, p.dead_segment, p.last_error, p.failed_at, p.new_key, p.held, p.started
              FROM placed p
        )
        SELECT count(*), min(p.record_offset), v_now, s.replayed OR bool_or(p.behind AND (p.held OR p.due_at > v_now)) IS TRUE
          INTO s.retries, s.retry_from, s.retry_at, s.replayed FROM placed p;
        PERFORM share_progress_write(share_retries_save(s));
    END LOOP;
END
$$;
