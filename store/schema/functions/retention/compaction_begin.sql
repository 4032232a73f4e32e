-- compaction_begin precedes a pass of compaction that reaches the offsets from p_from to below p_before for the first time. It records
-- which of them each HTTP group and share group has finished. A group passes a removed message like a completed one, so this
-- is the only evidence that such a job has run. It is idempotent.
--
-- Locks: share_partitions and then cursors, shared and by group, so that no group is deleted meanwhile; then outcome_ranges by group.
-- Indexes: the primary keys.
CREATE FUNCTION compaction_begin(p_partition bigint, p_from bigint, p_before bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_groups text[];
    v_known  int8multirange;  -- nobody can ask for a removed message whose id is gone
BEGIN
    SELECT ARRAY(SELECT b.group_name FROM subscriptions b WHERE b.queue_id = p.queue_id), int8multirange(int8range(p.txns_start, NULL))
      INTO v_groups, v_known FROM log_partitions p WHERE p.id = p_partition;
    v_groups := ARRAY(SELECT s.group_name FROM share_partitions s WHERE s.partition_id = p_partition AND s.group_name = ANY (v_groups)
                       ORDER BY s.group_name FOR KEY SHARE)
             || ARRAY(SELECT c.group_name FROM cursors c WHERE c.partition_id = p_partition AND c.group_name = ANY (v_groups)
                       ORDER BY c.group_name FOR KEY SHARE);
    INSERT INTO outcome_ranges AS r (partition_id, group_name, finished, checked_to)
    SELECT p_partition, g.name, int8multirange(int8range(p_from, p_before)) * v_known
                                - unfinished_offsets(p_partition, g.name, NULL, p_from, p_before) - skipped_offsets(p_partition, g.name), p_before
      FROM (SELECT DISTINCT unnest(v_groups) COLLATE "C") g(name) ORDER BY g.name
        ON CONFLICT (partition_id, group_name) DO UPDATE
       SET finished = r.finished * v_known + EXCLUDED.finished * int8multirange(int8range(r.checked_to, NULL)), checked_to = GREATEST(r.checked_to, p_before);
END
$$;
