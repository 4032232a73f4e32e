-- unfinished_offsets returns the stored offsets from p_from to below p_before that a group has yet to finish. It is job_unfinished
-- for a range, but leaves out replays, which outlast the log. p_since is as for group_position.
--
-- Appends wait for its callers. So it reads a limited number of waiting records, and takes all later offsets for unfinished.
--
-- Locks: none. It is stable, so that it reads from its caller's snapshot. Indexes: the primary keys.
CREATE FUNCTION unfinished_offsets(p_partition bigint, p_group text, p_since timestamptz, p_from bigint, p_before bigint) RETURNS int8multirange
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_rows CONSTANT integer := 100000;
    g      record;
BEGIN
    SELECT x.* INTO g FROM group_position(p_partition, p_group, p_since) x;
    IF g.lowest >= p_before THEN
        RETURN '{}';
    END IF;
    p_from := GREATEST(p_from, g.lowest);
    RETURN int8multirange(int8range(p_from, p_before)) * (
        SELECT range_agg(u.offsets)
          FROM (SELECT int8range(g.next_offset, NULL) AS offsets
                 UNION ALL
                SELECT int8range(r.first_offset, r.last_offset + 1) FROM share_ranges r
                 WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.last_offset >= p_from AND r.dead_segment IS NULL
                   AND (r.state <> 'rejected' OR r.reason IS NULL AND exhausted_verdict(p_partition, r.dead_letter) = 'hold')
                 UNION ALL
                (SELECT int8range(r.record_offset, CASE WHEN row_number() OVER (ORDER BY r.record_offset) < c_rows THEN r.record_offset + 1 END) FROM share_retries r
                  WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset >= p_from AND r.record_offset < p_before AND r.dead_segment IS NULL
                  ORDER BY r.record_offset LIMIT c_rows)) u
    ) - (SELECT COALESCE(range_agg(int8range(o, o + 1)), '{}') FROM unnest(g.acked) o);
END
$$;
