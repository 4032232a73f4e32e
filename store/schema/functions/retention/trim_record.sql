-- trim_record adds the row of log_trims for the offsets p_removed, whose segments end below p_next. Call it before they are deleted.
-- It also deletes the rows whose ids have expired. The highest stays, because it says from where on the running sizes are exact.
--
-- Locks: the caller holds the partition. Indexes: the primary keys.
CREATE FUNCTION trim_record(p_partition log_partitions, p_removed int8multirange, p_next bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    INSERT INTO log_trims (partition_id, next_offset, removed, groups, unfinished, skipped)
    SELECT p_partition.id, p_next, p_removed, COALESCE(array_agg(g.name), '{}'),
           COALESCE(array_agg(unfinished_offsets(p_partition.id, g.name, g.since, lower(p_removed), upper(p_removed)) * p_removed), '{}'),
           COALESCE(array_agg(skipped_offsets(p_partition.id, g.name) * p_removed), '{}')
      FROM (SELECT r.name, max(r.since) AS since
              FROM (SELECT b.group_name, b.created_at FROM subscriptions b WHERE b.queue_id = p_partition.queue_id
                     UNION ALL
                    SELECT c.group_name, NULL FROM cursors c WHERE c.partition_id = p_partition.id) r(name, since)
             GROUP BY r.name) g;
    DELETE FROM log_trims t WHERE t.ctid = ANY (ARRAY(
        SELECT x.ctid FROM log_trims x
         WHERE x.partition_id = p_partition.id AND x.next_offset <= LEAST(p_partition.txns_start, trimmed_to(p_partition.id) - 1)
         ORDER BY x.next_offset LIMIT 1000));
END
$$;
