-- conversion_refusal returns 'large' or 'leased' if group_convert must refuse a group's state in the partitions, or else null.
-- A lease that a failure has ended still counts until its time is up, because its holder may be running the other jobs.
--
-- Locks: the caller holds those of the state. Indexes: the primary keys.
CREATE FUNCTION conversion_refusal(p_group text, p_partitions bigint[], p_rows integer, p_begun integer) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF cardinality(p_partitions) > p_rows THEN
        RETURN 'large';
    END IF;
    IF share_locked(p_group, p_partitions) OR EXISTS (
        SELECT FROM cursors c WHERE c.partition_id = ANY (p_partitions) AND c.group_name = p_group
           AND (c.lease_until > clock_timestamp()
                OR c.delivery_as_of = c.committed_at AND c.late_offsets <> '{}'
                   AND (SELECT l.until > clock_timestamp() FROM leases l WHERE l.id = c.late_lease)
                OR c.replay_from IS NOT NULL AND (
                   SELECT true FROM cursor_replays r WHERE r.partition_id = c.partition_id AND r.group_name = p_group AND r.late
                      AND (SELECT l.until > clock_timestamp() FROM leases l WHERE l.id = r.lease_id) LIMIT 1)))
    THEN
        RETURN 'leased';
    END IF;
    RETURN (SELECT 'large' FROM (
                SELECT s.unfinished + s.retries FROM share_progress s
                 WHERE s.partition_id = ANY (p_partitions) AND s.group_name = p_group AND s.unfinished + s.retries > 0
                 UNION ALL
                SELECT GREATEST(LEAST(GREATEST(0, c.delivered_to[cardinality(c.delivered_to)] - c.next_offset + 1), p_rows),  -- a lease has no more
                                -- Up to release 0.7.0, an ack could fail a job far ahead. All jobs before it then need a row.
                                (SELECT max(r.record_offset) FROM retries r WHERE r.partition_id = c.partition_id AND r.group_name = p_group AND c.failing > 0)
                                - GREATEST(c.next_offset, (SELECT p.start_offset FROM log_partitions p WHERE p.id = c.partition_id)) + 1)
                       + (SELECT count(*) FROM cursor_replays r WHERE r.partition_id = c.partition_id AND r.group_name = p_group)
                  FROM cursors c
                 WHERE c.partition_id = ANY (p_partitions) AND c.group_name = p_group
                   AND (c.acked <> '{}' OR c.failing > 0 OR c.not_before > now() OR c.next_offset <= ANY (c.delivered_to) OR c.replay_from IS NOT NULL)) begun(jobs)
            HAVING count(*) > p_begun OR sum(begun.jobs) > p_rows);
END
$$;
