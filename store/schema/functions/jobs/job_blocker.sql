-- job_blocker returns the offset of the job that an unfinished job waits for, or null. With order by key, that is the key's running
-- job, or else its lowest among the offsets that the group has reached. In an ordered group, it is the partition's first held job.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: share_retries_key and the primary keys.
CREATE FUNCTION job_blocker(p_partition bigint, p_group text, p_offset bigint, p_key bigint) RETURNS bigint
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
SET enable_sort = off
AS $$
DECLARE
    s share_progress;
BEGIN
    SELECT x.* INTO s FROM share_progress x WHERE x.partition_id = p_partition AND x.group_name = p_group ORDER BY x.version DESC LIMIT 1;
    IF NOT FOUND THEN
        RETURN (SELECT j.record_offset FROM cursors c, started_jobs(p_partition, p_group, 'held', 0, 1) j
                 WHERE c.partition_id = p_partition AND c.group_name = p_group AND (c.not_before = 'infinity' OR c.replay_from IS NOT NULL)
                   AND (j.record_offset < p_offset OR NOT is_replayed(p_partition, p_group, p_offset) AND NOT is_replayed(p_partition, p_group, j.record_offset)));
    END IF;
    RETURN (SELECT NULLIF(u.o, p_offset)
              FROM (SELECT r.first_offset + array_position(range_keys(r), p_key) - 1 AS o, r.state = 'acquired' AS running FROM share_ranges r
                     WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset >= s.start_offset
                     UNION ALL
                    SELECT f.record_offset, false FROM key_first(s, p_key) f) u
             WHERE p_key <> 0 AND u.o IS NOT NULL ORDER BY NOT u.running, u.o LIMIT 1);
END
$$;
